// What the values of Bitnami's three charts have in common.
#ifndef MAINSTAY_AGENT_CONVERT_BITNAMI_H_
#define MAINSTAY_AGENT_CONVERT_BITNAMI_H_

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// Names, image and `global`. Comes first.
void BitnamiBegin(Conversion* c);
// The section that describes the pods and their volumes: primary, master, replica, or the top. `preset` is the
// chart's resourcesPreset.
void BitnamiPods(Conversion* c, Field pods, View preset);
// `port` is the key of the database's port in `ports`.
void BitnamiService(Conversion* c, Field service, View port, const std::string& target);
// The section of a second kind of pods. Ours are all alike, and as `first` says.
void BitnamiOtherPods(Field other, Field first);
// A password in the values. It is never copied: `instead` is the value that names a Secret.
void BitnamiPassword(Conversion* c, Field password, View instead);
// Writes `count` plus the members that the source has besides.
void TakeInstances(Conversion* c, Field count, int besides);
// Returns true for `architecture: replication`. Earlier charts had a flag instead.
bool IsReplicated(Conversion* c, Field old_flag, View usual);
// Keeps the Secret's name and key, for the clients that read them.
void KeepSecret(Conversion* c, Node* user, View key);
// Bitnami's charts name each file of the Secret; ours want those of cert-manager.
bool TakeCertificates(Conversion* c, Field tls, View target);
// Metrics, rights and what else is at the top. Comes last.
void BitnamiEnd(Conversion* c);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_BITNAMI_H_
