#include "lib/backup/redis/lifetimes.h"

#include <utility>

#include <openssl/sha.h>
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace mainstay::backup::redis {
namespace {

// Only DUMP tells when a field or a set member of Redis was due. These read the two forms with lifetimes that
// each has (rdbSaveObject in rdb.c, listpack.c), and call `each(name, time)`. Lua is too slow to decompress
// them, so compression is off.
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
local function text()
  local n, form = length()
  if n then return bytes(n) end
  assert(form < 3, 'rdbcompression is on')
  return decimal(take('<i' .. 2 ^ form))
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
local function ask(key, names, each)
  for from = 1, #names, 1000 do
    local to = math.min(from + 999, #names)
    for i, time in ipairs(redis.call('HPEXPIRETIME', key, 'FIELDS', to - from + 1, unpack(names, from, to))) do
      each(names[from + i - 1], time)
    end
  end
end
local function read_table(first, has_values, each)
  for _ = 1, length() do
    local after = length()
    local name = text()
    if has_values then text() end
    if after > 0 then each(name, first + after - 1) end
  end
end
local function read_listpack(has_values, each)
  data, at = text(), 7
  while string.byte(data, at) ~= 255 do
    local name = entry()
    if has_values then entry() end
    each(name, tonumber(entry()))
  end
end
local function fields(key, each)
  data, at = redis.call('DUMP', key), 1
  local form = take('B')
  if form == 4 or form == 16 then return end  -- which have no lifetimes
  local names = redis.call('HKEYS', key)
  if form ~= 24 and form ~= 25 then return ask(key, names, each) end
  local first = take('<I8')
  -- Asking is faster, and right while no field is due.
  if first > (redis.call('TIME')[1] + 60) * 1000 and #names == redis.call('HLEN', key) then
    ask(key, names, each)
  elseif form == 24 then
    read_table(first, true, each)
  else
    read_listpack(true, each)
  end
end
local function members(key, each)
  data, at = redis.call('DUMP', key), 1
  local form = take('B')
  if form ~= 34 and form ~= 35 then return end
  local first = take('<I8')
  if form == 35 then read_table(first, false, each) else read_listpack(false, each) end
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
local function move_parts(key, parts, command, keyword, delayed_by)
  local names, due = {}, 0  -- neighbours with one time take one call
  local function flush()
    if names[1] then redis.call(command, key, decimal(due + fields_by), keyword, #names, unpack(names)) end
    names = {}
  end
  parts(key, function(name, time)
    if time > delayed_by then time = time - delayed_by end
    if time <= 0 or time >= limit then return end
    if time ~= due or #names == 1000 then flush() end
    names[#names + 1], due = name, time
  end)
  flush()
end
local function move_fields(key) move_parts(key, fields, 'HPEXPIREAT', 'FIELDS', delay) end
local function move_members(key) move_parts(key, members, 'SPEXPIREAT', 'MEMBERS', 0) end
if KEYS[1] then
  if redis.call('TYPE', KEYS[1]).ok == 'hash' then move_fields(KEYS[1]) end
  return
end
for db, counts in string.gmatch(redis.call('INFO', 'keyspace'), 'db(%d+):(%S+)') do
  redis.call('SELECT', db)
  if keys_by > 0 and string.find(counts, 'expires=[1-9]') then scan(move_key) end
  if string.find(counts, 'subexpiry=[1-9]') or string.find(counts, 'volatile_items=[1-9]') then scan(move_fields, 'TYPE', 'hash') end
  -- Set members have lifetimes from Redis 8.12 on. Its loader handles them right, so they need no delay.
  if keys_by > 0 and redis.REDIS_VERSION_NUM >= 0x080c00 and string.find(counts, 'subexpiry=[1-9]') then
    scan(move_members, 'TYPE', 'set')
  end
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

std::string SetCompression(bool on) {
  return EncodeCommand({"CONFIG", "SET", "rdbcompression", on ? "yes" : "no"});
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

bool NeedsFieldDelay(const ServerKind& writer) {
  return !writer.version.valkey && std::pair(writer.version.major, writer.version.minor) >= std::pair(7, 4);
}

std::string DelayFields() {
  return SetCompression(false) + MoveLifetimes({"EVAL", Script(), "0"}, 0, kFieldDelayMs, 0);
}

std::string DelayFieldsOf(const std::string& key) {
  static const auto* const digest = new std::string(ScriptDigest());
  return MoveLifetimes({"EVALSHA", *digest, "1", key}, 0, kFieldDelayMs, 0);
}

std::string SettleLifetimes(bool delayed, int64_t shift_ms, bool compression) {
  if (!delayed && shift_ms <= 0) return "";
  return SetCompression(false) +
         MoveLifetimes({"EVAL", Script(), "0"}, shift_ms, shift_ms, delayed ? kFieldDelayMs : 0) +
         SetCompression(compression);
}

}  // namespace mainstay::backup::redis
