// Makes a JSON object of its fields:
//
//   OrderedJson position = OrderedObject({{"lineage", p.lineage}, {"offset", p.offset}});
//
// nlohmann's own braces do the same, but instantiate its conversions again for each length of a key. That took
// a good part of the minute in which the library has to compile inside another project.
#ifndef MAINSTAY_LIB_BASE_JSON_OBJECT_H_
#define MAINSTAY_LIB_BASE_JSON_OBJECT_H_

#include <initializer_list>

#include "lib/base/json.h"

namespace mainstay {

template <typename J>
struct JsonField {
  const char* key;
  mutable J value;  // is moved out of the list
};

Json SortedObject(std::initializer_list<JsonField<Json>> fields);
OrderedJson OrderedObject(std::initializer_list<JsonField<OrderedJson>> fields);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_JSON_OBJECT_H_
