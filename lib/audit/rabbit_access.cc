#include "lib/audit/rabbit_access.h"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace mainstay::audit {
namespace {

constexpr size_t kShortAccess = 256;
constexpr size_t kTime = 26;  // "18/Dec/2026:21:15:02 +0100"
constexpr const char* kAccessMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                         "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

bool AccessNumber(absl::string_view text, int most, int* out) {
  return !text.empty() && text.size() <= 9 &&
         std::all_of(text.begin(), text.end(),
                     [](char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)); }) &&
         absl::SimpleAtoi(text, out) && *out <= most;
}

DatabaseLine PlainAccess(absl::string_view text) {
  DatabaseLine line;
  line.clazz = LogClass::kLog;
  line.message.Append(text);
  return line;
}

// Extracts the user agent from `"REFERER" "AGENT"`. The client chooses both, so search from the end.
std::string AgentOf(absl::string_view rest) {
  if (!absl::ConsumeSuffix(&rest, "\"")) return "";
  const size_t begin = rest.rfind(" \"");
  return begin == absl::string_view::npos ? "" : std::string(rest.substr(begin + 2, kShortAccess));
}

// Finds " [TIME] \"" at or after `from`. A user name has no colon, so it cannot imitate a time.
size_t FindTime(absl::string_view text, size_t from) {
  for (size_t at = text.find(" [", from); at != absl::string_view::npos; at = text.find(" [", at + 1)) {
    if (absl::StartsWith(text.substr(std::min(at + 2 + kTime, text.size())), "] \"") &&
        ParseAccessTime(text.substr(at + 2, kTime)) != 0)
      return at;
  }
  return absl::string_view::npos;
}

}  // namespace

int64_t ParseAccessTime(absl::string_view text) {
  struct tm tm = {};
  int zone = 0;
  if (text.size() != 26 || text[2] != '/' || text[6] != '/' || text[11] != ':' || text[14] != ':' ||
      text[17] != ':' || text[20] != ' ' || (text[21] != '+' && text[21] != '-'))
    return 0;
  const auto* const month = std::find(std::begin(kAccessMonths), std::end(kAccessMonths), text.substr(3, 3));
  if (month == std::end(kAccessMonths) || !AccessNumber(text.substr(0, 2), 31, &tm.tm_mday) ||
      !AccessNumber(text.substr(7, 4), 9999, &tm.tm_year) ||
      !AccessNumber(text.substr(12, 2), 23, &tm.tm_hour) ||
      !AccessNumber(text.substr(15, 2), 59, &tm.tm_min) ||
      !AccessNumber(text.substr(18, 2), 60, &tm.tm_sec) || !AccessNumber(text.substr(22), 9999, &zone) ||
      tm.tm_mday == 0 || tm.tm_year < 1970)
    return 0;
  tm.tm_mon = static_cast<int>(month - std::begin(kAccessMonths));
  tm.tm_year -= 1900;
  // Until 4.2 RabbitMQ writes hundredths of an hour: +0550 is five and a half. Zones are multiples of a
  // quarter hour, so the two notations never collide.
  const int part = zone % 100;
  const bool hundredths = part == 25 || part == 50 || part == 75;
  const int64_t offset = int64_t{3600} * (zone / 100) + int64_t{hundredths ? 36 : 60} * part;
  return (timegm(&tm) - (text[21] == '+' ? offset : -offset)) * 1000000;
}

DatabaseLine RabbitAccessLine(absl::string_view text) {
  // ADDRESS - USER [TIME] "METHOD PATH VERSION" STATUS LENGTH REST
  const size_t address = text.find(" - ");
  if (address == absl::string_view::npos) return PlainAccess(text);
  const size_t user = address + 3;
  const size_t time = FindTime(text, user);
  if (time == absl::string_view::npos) return PlainAccess(text);
  const std::vector<absl::string_view> f =
      absl::StrSplit(text.substr(time + kTime + 5), absl::MaxSplits(' ', 5));
  int status = 0;
  if (f.size() < 5 || !absl::EndsWith(f[2], "\"") || !AccessNumber(f[3], 999, &status))
    return PlainAccess(text);
  const std::string method(f[0].substr(0, kShortAccess));
  const bool reads = method == "GET" || method == "HEAD" || method == "OPTIONS";
  const bool denied = status == 401 || status == 403;
  DatabaseLine line;
  line.clazz = denied ? LogClass::kDenied : reads ? LogClass::kLog : LogClass::kAudit;
  line.unix_us = ParseAccessTime(text.substr(time + 2, kTime));
  line.severity = status >= 500 ? "error" : denied ? "warning" : "info";
  line.remote = std::string(text.substr(0, std::min(address, kShortAccess)));
  if (const absl::string_view who = text.substr(user, time - user); who != "-")
    line.user = std::string(who.substr(0, kShortAccess));
  line.application = f.size() > 5 ? AgentOf(f[5]) : "";
  line.message.Append(absl::StrCat("HTTP ", method, " "));
  line.message.Append(f[1]);
  line.message.Append(absl::StrCat(": ", status));
  line.event = BrokerEvent{"http.request",
                           {{"method", method},
                            {"path", std::string(f[1].substr(0, kMaxLogText))},
                            {"status", absl::StrCat(status)}}};
  return line;
}

bool IsOwnScrape(const DatabaseLine& line) {
  return line.event.has_value() && line.remote == "127.0.0.1" && line.event->fields[0].second == "GET" &&
         absl::StartsWith(line.event->fields[1].second, "/metrics");
}

}  // namespace mainstay::audit
