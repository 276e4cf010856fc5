// What the quick build compiles once for all of the agent and its tests, instead of once for each library (MainstayPch.cmake).
//
// Headers belong here if a fifth of the libraries include them and they seldom change. The functions below are never called: they make
// the compiler instantiate what those libraries use, and unoptimised code spends most of its compile time on that.
#ifndef MAINSTAY_CMAKE_PRECOMPILED_H_
#define MAINSTAY_CMAKE_PRECOMPILED_H_

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"
#include "lib/base/thread.h"
#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/election/persistent_state.h"
#include "lib/election/record.h"
#include "lib/election/settings.h"
#include "lib/net/http_client.h"
#include "lib/shim/client.h"

namespace mainstay::precompiled {

// NOLINTBEGIN(bugprone-use-after-move,performance-*): never run
template <typename T>
void Value(T& value) {
  T empty{}, copy(value), constant(std::as_const(value)), moved(std::move(copy));
  copy = value;
  moved = std::move(empty);
}

template <typename T>
void Optional(T& value) {
  std::optional<T> optional(std::nullopt), copied(value), constant(std::as_const(value)),
      moved(std::move(value));
  Value(optional);
  optional = value;
  optional = std::move(value);
  if (optional && optional.has_value()) value = *optional, value = *std::as_const(optional);
  value = optional.value_or(value);
  optional.reset();
}

template <typename T>
void Result(T& value, const absl::Status& status, absl::Status& variable) {
  absl::StatusOr<T> result(status), other(variable), failed{absl::Status()}, copied(value),
      constant(std::as_const(value)), moved(std::move(value));
  Value(result);
  if (result.ok()) value = *result, value = *std::as_const(result), value = *std::move(result);
  result.operator->();
  std::as_const(result).operator->();
  variable = result.status();
}

template <typename T>
void Vector(T& value) {
  std::vector<T> list{value};
  Value(list);
  list = {value};
  list.push_back(value);
  list.push_back(std::move(value));
  list.reserve(list.size());
  list.insert(list.end(), list.begin(), list.end());
  list.insert(list.end(), list.cbegin(), list.cend());
  list.erase(list.begin());
  list.erase(list.begin(), list.end());
  list.resize(1);
  for (T& each : list) each = list.empty() ? list.front() : list.back(), each = list[0];
  for (const T& each : std::as_const(list)) value = each, value = std::as_const(list)[0];
  list.pop_back();
  list.clear();
}

template <typename T>
void Map(const std::string& key, T& value) {
  std::map<std::string, T> map{{key, value}};
  Value(map);
  map[key] = map[std::string()];
  map.emplace(key, value);
  if (map.find(key) != map.end() && map.count(key) > 0) map.erase(map.begin());
  if (std::as_const(map).find(key) != map.cend() && map.contains(key)) map.erase(key);
  for (auto& each : map) value = each.second;
  for (const auto& each : std::as_const(map)) value = each.second;
  map.clear();
}

template <typename J, typename... T>
void From(J& json, T&... value) {
  ((json = J(value), json = J(std::as_const(value)), json = J(std::move(value)),
    json = J{{"", value}, {"", std::as_const(value)}, {"", std::move(value)}}),
   ...);
}

template <size_t N>
inline constexpr char kLiteral[N] = {};

// JSON takes a literal by its type, so each length is another instantiation.
template <typename J, size_t... N>
void Keys(J& json, std::index_sequence<N...>) {
  json = J{kLiteral<N + 1>...};
}

template <typename J>
void Document(J& json, std::string& text, bool flag, int number, int64_t wide, uint64_t size, double real) {
  std::vector<std::string> list;
  Value(json);
  From(json, text, flag, number, wide, size, real, list);
  Keys(json, std::make_index_sequence<20>());
  json[""] = J::object();
  json[text] = J::array();
  json.push_back(json[0]);
  json.push_back(J());
  for (const auto& each : json.items()) text = each.key(), json = each.value();
  for (const auto& each : std::as_const(json).items()) text = each.key(), json = each.value();
  for (const J& each : std::as_const(json))
    flag = each == json || each.empty() || each.size() > 0 || each.contains(text);
  flag = std::as_const(json).find(text) != json.cend() || json.find(text) != json.end() ||
         json.template get<bool>();
  text = json.template get<std::string>() + json.template get_ref<const std::string&>();
  wide = json.template get<int64_t>(), size = json.template get<uint64_t>(),
  real = json.template get<double>();
}

inline void Strings(std::string& text, const std::string& constant, absl::string_view view,
                    std::vector<std::string>& list) {
  std::vector<absl::string_view> views = absl::StrSplit(view, ' ');
  views = absl::StrSplit(constant, ' ');
  views = absl::StrSplit(view, ' ', absl::SkipEmpty());
  list = absl::StrSplit(view, ' ');
  list = absl::StrSplit(constant, ' ');
  for (absl::string_view each : absl::StrSplit(view, ' ')) view = each;
  const std::pair<absl::string_view, absl::string_view> two = absl::StrSplit(view, absl::MaxSplits(' ', 1));
  text = absl::StrJoin(list, view) + absl::StrJoin(views, two.first) + constant + "" + ("" + constant);
  std::sort(list.begin(), list.end());
  if (list == std::as_const(list)) list.erase(std::find(list.begin(), list.end(), constant));
  std::set<std::string> set(list.begin(), list.end());
  Value(set);
  if (set.insert(constant).second && set.insert(std::string()).second && set.count(constant) > 0)
    set.erase(constant);
  text = absl::StrJoin(set, view);
}

inline void Times(MonoTime& time, Duration& duration, bool& flag) {
  using std::chrono::milliseconds, std::chrono::seconds, std::chrono::minutes;
  duration = std::min(duration, std::max(time - time, duration + duration - duration));
  time = std::min(time + duration, std::max(time - duration, time + seconds(1)));
  duration = milliseconds(1), duration = minutes(1), time = time + milliseconds(1);
  flag = time < time || time >= time || time == time || duration < duration || duration >= duration ||
         duration > seconds(1);
  flag = std::chrono::duration_cast<seconds>(duration) < std::chrono::duration_cast<milliseconds>(duration);
}

template <typename... T>
void Each(absl::Status& status, T&... value) {
  ((Optional(value), Result(value, status, status)), ...);
}

inline void All(absl::Status& status, std::string& text, absl::string_view view, bool flag, int number,
                int64_t wide, uint64_t size, Duration duration, MonoTime time, Json& json,
                OrderedJson& ordered) {
  std::vector<std::string> list;
  std::pair<std::string, std::string> pair;
  std::function<void()> function;
  std::function<std::string()> source;
  Each(status, text, flag, number, wide, size, duration, time, list);
  Result(json, status, status);
  Vector(text), Vector(view), Vector(pair), Vector(size), Vector(wide);
  Map(text, text), Map(text, wide);
  Value(function), Value(source), function(), source();
  Document(json, text, flag, number, wide, size, 0);
  Document(ordered, text, flag, number, wide, size, 0);
  election::Record record;
  election::PersistentState state;
  election::Settings settings;
  Value(record), Value(state), Value(settings);
}
// NOLINTEND(bugprone-use-after-move,performance-*)

}  // namespace mainstay::precompiled

#endif  // MAINSTAY_CMAKE_PRECOMPILED_H_
