#include "lib/backup/redis/lifetimes.h"

#include <utility>

#include <openssl/sha.h>
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace mainstay::backup::redis {
namespace {

// Only DUMP tells when a field of Redis was due. These read its two forms with lifetimes (rdbSaveObject in
// rdb.c, listpack.c, lzf_d.c), and call `each(field, time)`.
constexpr char kReadFields[] = R"(
local data, at
local function take(format)
  local value
  value, at = struct.unpack(format, data, at)
  return value
end
local function bytes(n)
  at = at + n
  return string.sub(data, at - n, at - 1)
end
local function decimal(n) return string.format('%.0f', n) end
local function length()
  local b = take('B')
  if b < 64 then return b elseif b < 128 then return (b - 64) * 256 + take('B') end
  if b == 128 then return take('>I4') elseif b == 129 then return take('>I8') end
  return nil, b - 192
end
local function inflate(stop)
  local out = {}
  while at < stop do
    local b = take('B')
    if b < 32 then
      for _ = 0, b do out[#out + 1] = bytes(1) end
    else
      local n = math.floor(b / 32)
      if n == 7 then n = n + take('B') end
      local back = b % 32 * 256 + take('B')
      for _ = 1, n + 2 do out[#out + 1] = out[#out - back] end
    end
  end
  return table.concat(out)
end
local function text(wanted)
  local n, form = length()
  if n then return bytes(n) elseif form < 3 then return decimal(take('<i' .. 2 ^ form)) end
  n = length()
  length()
  return wanted and inflate(at + n) or bytes(n)
end
local function int64()  -- exactly, which a double cannot
  local low, high, sign = take('<I4'), take('<i4'), ''
  if high < 0 then low, high, sign = 2 ^ 32 - low, -high - 1, '-' end
  low = low + high * 967296
  local rest = math.fmod(low, 1e6)
  return string.format('%s%.0f%06.0f', sign, high * 4294 + (low - rest) / 1e6, rest)
end
local function entry()
  local begin, value = at
  local b = take('B')
  if b < 128 then value = decimal(b)
  elseif b < 192 then value = bytes(b - 128)
  elseif b < 224 then value = decimal((b - (b < 208 and 192 or 224)) * 256 + take('B'))
  elseif b < 240 then value = bytes((b - 224) * 256 + take('B'))
  elseif b == 240 then value = bytes(take('<I4'))
  elseif b < 244 then value = decimal(take('<i' .. b - 239))
  else value = int64() end
  local size = at - begin
  at = at + (size < 128 and 1 or size < 16384 and 2 or size < 2 ^ 21 and 3 or size < 2 ^ 28 and 4 or 5)
  if size >= 16383 and string.byte(data, begin + size) == 0 then at = at + 1 end  -- one too long, at a boundary
  return value
end
local function fields(key, each)
  data, at = redis.call('DUMP', key), 1
  local form = take('B')
  if form == 24 then
    local first = take('<I8')
    for _ = 1, length() do
      local after = length()
      local field = text(after > 0)
      text(false)
      if after > 0 then each(field, first + after - 1) end
    end
  elseif form == 25 then
    at = at + 8
    data, at = text(true), 7
    while string.byte(data, at) ~= 255 do
      local field, _, time = entry(), entry(), entry()
      each(field, tonumber(time))
    end
  elseif form ~= 4 and form ~= 16 then  -- which have no lifetimes
    for _, field in ipairs(redis.call('HKEYS', key)) do
      each(field, redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)[1])
    end
  end
end
)";

// No key comes or goes meanwhile, so SCAN repeats none.
constexpr char kMoveLifetimes[] = R"(
local keys_by, fields_by, delay, limit = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local function scan(each, ...)
  local cursor = '0'
  repeat
    local page = redis.call('SCAN', cursor, 'COUNT', 1000, ...)
    cursor = page[1]
    for _, key in ipairs(page[2]) do each(key) end
  until cursor == '0'
end
local function move_key(key)
  local time = redis.call('PEXPIRETIME', key)
  if time > 0 and time < limit then redis.call('PEXPIREAT', key, decimal(time + keys_by)) end
end
local function move_fields(key)
  fields(key, function(field, time)
    if time > delay then time = time - delay end
    if time > 0 and time < limit then redis.call('HPEXPIREAT', key, decimal(time + fields_by), 'FIELDS', 1, field) end
  end)
end
if KEYS[1] then
  if redis.call('TYPE', KEYS[1]).ok == 'hash' then move_fields(KEYS[1]) end
  return
end
for db, counts in string.gmatch(redis.call('INFO', 'keyspace'), 'db(%d+):(%S+)') do
  redis.call('SELECT', db)
  if keys_by > 0 and string.find(counts, 'expires=[1-9]') then scan(move_key) end
  if string.find(counts, 'subexpiry=[1-9]') or string.find(counts, 'volatile_items=[1-9]') then scan(move_fields, 'TYPE', 'hash') end
end
)";

std::string Script() { return absl::StrCat(kReadFields, kMoveLifetimes); }

std::string ScriptDigest() {
  const std::string script = Script();
  std::string digest(SHA_DIGEST_LENGTH, 0);
  SHA1(reinterpret_cast<const unsigned char*>(script.data()), script.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return absl::BytesToHexString(digest);
}

// A member starts as a replica that serves nothing, and would refuse the script even from its own file.
std::string MoveLifetimes(std::vector<std::string> call, int64_t keys_by_ms, int64_t fields_by_ms,
                          int64_t delay_ms) {
  const auto serve = [](const char* value) {
    return EncodeCommand({"CONFIG", "SET", "replica-serve-stale-data", value});
  };
  for (const int64_t ms : {keys_by_ms, fields_by_ms, delay_ms, kDelayBeforeMs})
    call.push_back(absl::StrCat(ms));
  return serve("yes") + EncodeCommand(call) + serve("no");
}

}  // namespace

std::string EncodeCommand(const std::vector<std::string>& command) {
  std::string out = absl::StrCat("*", command.size(), "\r\n");
  for (const std::string& word : command) absl::StrAppend(&out, "$", word.size(), "\r\n", word, "\r\n");
  return out;
}

bool NeedsFieldDelay(const ServerKind& writer) {
  return !writer.version.valkey && std::pair(writer.version.major, writer.version.minor) >= std::pair(7, 4);
}

std::string DelayFields() { return MoveLifetimes({"EVAL", Script(), "0"}, 0, kFieldDelayMs, 0); }

std::string DelayFieldsOf(const std::string& key) {
  static const auto* const digest = new std::string(ScriptDigest());
  return MoveLifetimes({"EVALSHA", *digest, "1", key}, 0, kFieldDelayMs, 0);
}

std::string SettleLifetimes(bool delayed, int64_t shift_ms) {
  if (!delayed && shift_ms <= 0) return "";
  return MoveLifetimes({"EVAL", Script(), "0"}, shift_ms, shift_ms, delayed ? kFieldDelayMs : 0);
}

}  // namespace mainstay::backup::redis
