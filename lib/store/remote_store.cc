#include "lib/store/remote_store.h"

#include <openssl/evp.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::store {
namespace {

constexpr size_t kListPage = 1000;
constexpr char kProbe[] = "overwrite-probe";

// A digest of pieces.
class Hasher {
 public:
  explicit Hasher(const EVP_MD* kind) : context_(EVP_MD_CTX_new()) {
    EVP_DigestInit_ex(context_.get(), kind, nullptr);
  }
  void Add(absl::string_view piece) { EVP_DigestUpdate(context_.get(), piece.data(), piece.size()); }
  std::string Finish() {
    unsigned char out[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    EVP_DigestFinal_ex(context_.get(), out, &size);
    return std::string(reinterpret_cast<const char*>(out), size);
  }

 private:
  struct Free {
    void operator()(EVP_MD_CTX* c) const { EVP_MD_CTX_free(c); }
  };
  std::unique_ptr<EVP_MD_CTX, Free> context_;
};

absl::Status CheckName(const std::string& name) {
  if (IsObjectName(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a valid object name"));
}

}  // namespace

std::string RemoteStore::Key(const std::string& name) const {
  const std::string& prefix = client_.api().place().prefix;
  return prefix.empty() ? name : absl::StrCat(prefix, "/", name);
}

void RemoteStore::Take(ObjectInfo object, std::vector<ObjectInfo>* out) const {
  const std::string prefix = Key("");
  if (!absl::StartsWith(object.name, prefix)) return;
  object.name.erase(0, prefix.size());
  if (IsObjectName(object.name) && object.name != kProbe) out->push_back(std::move(object));
}

ApiRequest RemoteStore::ForObject(const char* method, const std::string& name) const {
  ApiRequest request;
  request.http.method = method;
  request.http.target = client_.api().Target(Key(name));
  return request;
}

// Without the condition.
absl::StatusOr<ApiRequest> RemoteStore::MakePut(const std::string& name, const Content& content,
                                                std::string* md5) const {
  const bool sign_body = client_.api().place().server.scheme == "http";
  Hasher md5_of(EVP_md5()), sha256_of(EVP_sha256());
  std::string piece;
  for (uint64_t at = 0; at < content.size(); at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(content.Read(at, kCopyStep, &piece));
    md5_of.Add(piece);
    if (sign_body) sha256_of.Add(piece);
  }
  const std::string digest = md5_of.Finish();
  *md5 = Hex(digest);
  ApiRequest request = ForObject("PUT", name);
  request.http.body = content;
  request.http.headers = client_.api().PutHeaders(digest);
  if (sign_body) request.payload = Hex(sha256_of.Finish());
  return request;
}

absl::Status RemoteStore::SameThere(const std::string& name, const Content& content, const std::string& md5,
                                    MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                            client_.Run([&] { return ForObject("HEAD", name); }, nullptr, deadline));
  const std::string theirs = client_.api().WrittenMd5(answer);
  // What others wrote may have an ETag only, which is mostly the MD5.
  const bool same = theirs.empty() ? answer.header("ETag") == absl::StrCat("\"", md5, "\"") : theirs == md5;
  if (same && answer.header("Content-Length") == absl::StrCat(content.size())) return absl::OkStatus();
  return absl::AlreadyExistsError(
      absl::StrCat(name, " in ", Describe(), " is there with other content; it is left as it is"));
}

absl::Status RemoteStore::PutNew(const std::string& name, const Content& content, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CheckName(name));
  // Keys for one folder, as a drill's, may not write the probe: then both precautions are taken.
  const absl::StatusOr<bool> refuses = RefusesOverwrites(deadline);
  if (!refuses.ok() && !absl::IsPermissionDenied(refuses.status())) return refuses.status();
  std::string md5;
  MAINSTAY_ASSIGN_OR_RETURN(ApiRequest request, MakePut(name, content, &md5));
  if (refuses.value_or(true)) request.http.headers.push_back(client_.api().OnlyNew());
  if (!refuses.value_or(false)) {  // some answer 501 to the condition
    const absl::Status there = SameThere(name, content, md5, deadline);
    if (!refuses.ok() && absl::IsPermissionDenied(there)) return refuses.status();  // HEAD tells no reason
    if (!absl::IsNotFound(there)) return there;
  }
  const ApiClient::Expected taken = [&](const net::HttpAnswer& a) { return client_.api().IsTaken(a); };
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                            client_.Run([&] { return request; }, taken, deadline));
  // It may also have been a try of our own whose answer was lost.
  return taken(answer) ? SameThere(name, content, md5, deadline) : absl::OkStatus();
}

absl::StatusOr<bool> RemoteStore::RefusesOverwrites(MonoTime deadline) {
  if (refuses_) return *refuses_;
  // From the second time on, one request is enough: the object stays.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const std::string text =
        absl::StrCat("Mainstay writes this to learn whether the storage refuses to overwrite objects. ",
                     RandomHex(8), "\n");
    std::string md5;
    MAINSTAY_ASSIGN_OR_RETURN(ApiRequest request, MakePut(kProbe, Content::OfText(text), &md5));
    request.http.headers.push_back(client_.api().OnlyNew());
    const auto unknown = [](const net::HttpAnswer& a) { return a.code == 400 || a.code == 501; };
    const ApiClient::Expected expected = [&](const net::HttpAnswer& a) {
      return client_.api().IsTaken(a) || unknown(a);
    };
    MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                              client_.Run([&] { return request; }, expected, deadline));
    if (client_.api().IsTaken(answer)) refuses_ = true;
    if (unknown(answer)) refuses_ = false;
    if (refuses_) return *refuses_;
  }
  refuses_ = false;
  return false;
}

absl::Status RemoteStore::Get(const std::string& name, const Range& range, const Sink& sink,
                              MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CheckName(name));
  if (range.length == 0) return absl::OkStatus();
  const bool checked = range.checksum && range.offset == 0 && range.length == UINT64_MAX;
  Hasher md5(EVP_md5());
  uint64_t got = 0;
  int code = 200;
  const auto make = [&] {
    ApiRequest request = ForObject("GET", name);
    const uint64_t begin = range.offset + got;
    const uint64_t last =
        range.length >= UINT64_MAX - range.offset ? UINT64_MAX : range.offset + range.length - 1;
    if (begin > 0 || last != UINT64_MAX) {
      request.http.stream_code = code = 206;
      request.http.headers.emplace_back(
          "Range", absl::StrCat("bytes=", begin, "-", last == UINT64_MAX ? "" : absl::StrCat(last)));
    }
    return request;
  };
  const Sink counted = [&](absl::string_view piece) {
    got += piece.size();
    if (checked) md5.Add(piece);
    return sink(piece);
  };
  const auto beyond = [](const net::HttpAnswer& a) { return a.code == 416; };
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer, client_.Run(make, beyond, deadline, counted));
  if (beyond(answer)) return absl::OkStatus();  // the object ends before
  if (answer.code != code)
    return absl::FailedPreconditionError(absl::StrCat(Describe(), " cannot read a part of an object"));
  const std::string written = client_.api().WrittenMd5(answer);
  if (!checked || written.empty() || written == Hex(md5.Finish())) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(name, " in ", Describe(), " is damaged: it has another MD5 than when it was written"));
}

absl::StatusOr<std::vector<ObjectInfo>> RemoteStore::List(const ListQuery& query, MonoTime deadline) {
  std::vector<ObjectInfo> out;
  std::string after = query.after.empty() ? "" : Key(query.after);
  while (out.size() < query.limit) {
    ApiRequest request;
    request.http.target =
        client_.api().ListTarget(Key(query.prefix), after, std::min(query.limit, kListPage));
    MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                              client_.Run([&] { return request; }, nullptr, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Listing page, ParseListing(answer.body));
    for (const ObjectInfo& object : page.objects) {
      if (object.name <= after) {
        return absl::FailedPreconditionError(absl::StrCat(
            Describe(), " lists objects out of order, or not after a name; it cannot hold backups"));
      }
      after = object.name;
      if (out.size() < query.limit) Take(object, &out);
    }
    if (!page.truncated || page.objects.empty()) break;
  }
  return out;
}

absl::Status RemoteStore::Delete(const std::string& name, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CheckName(name));
  const absl::Status status =
      client_.Run([&] { return ForObject("DELETE", name); }, nullptr, deadline).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

}  // namespace mainstay::store
