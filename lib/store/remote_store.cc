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
constexpr size_t kSmallPage = 200;  // so many entries fit into an answer, whatever their names
constexpr char kProbe[] = "overwrite-probe";

// An incremental digest.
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

// Whether the answer to a conditional PUT may mean that the storage does not know the condition.
bool MayRejectCondition(const net::HttpAnswer& answer) {
  if (answer.code != 400) return answer.code == 501;
  const StorageError error = ParseError(answer.body);
  const bool credentials = absl::StrContains(error.code, "Token");  // ExpiredToken, InvalidToken, ...
  return !credentials && !IsRetryable(answer.code, error);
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

// Builds an unconditional PUT.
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

absl::Status RemoteStore::CompareWithStored(const std::string& name, const Content& content,
                                            const std::string& md5, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                            client_.Run([&] { return ForObject("HEAD", name); }, nullptr, deadline));
  const std::string theirs = client_.api().WrittenMd5(answer);
  // An object from another tool may have only an ETag, which is usually the MD5.
  const bool same = theirs.empty() ? answer.header("ETag") == absl::StrCat("\"", md5, "\"") : theirs == md5;
  if (same && answer.header("Content-Length") == absl::StrCat(content.size())) return absl::OkStatus();
  return absl::AlreadyExistsError(
      absl::StrCat(name, " in ", Describe(), " is there with other content; it is left as it is"));
}

absl::Status RemoteStore::PutNew(const std::string& name, const Content& content, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CheckName(name));
  // Credentials limited to one folder, such as a drill's, cannot write the probe. Then use both precautions:
  // HEAD first, and a conditional PUT.
  const absl::StatusOr<bool> refuses = RefusesOverwrites(deadline);
  if (!refuses.ok() && !absl::IsPermissionDenied(refuses.status())) return refuses.status();
  std::string md5;
  MAINSTAY_ASSIGN_OR_RETURN(ApiRequest request, MakePut(name, content, &md5));
  if (refuses.value_or(true)) request.http.headers.push_back(client_.api().CreateOnlyHeader());
  if (!refuses.value_or(false)) {  // some answer 501 to the condition
    const absl::Status there = CompareWithStored(name, content, md5, deadline);
    if (!refuses.ok() && absl::IsPermissionDenied(there)) return refuses.status();  // HEAD gives no reason
    if (!absl::IsNotFound(there)) return there;
  }
  const ApiClient::Expected taken = [&](const net::HttpAnswer& a) { return client_.api().IsTaken(a); };
  MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer,
                            client_.Run([&] { return request; }, taken, deadline));
  // The existing object may be from an earlier try whose response was lost.
  return taken(answer) ? CompareWithStored(name, content, md5, deadline) : absl::OkStatus();
}

absl::StatusOr<net::HttpAnswer> RemoteStore::PutProbe(bool only_new, MonoTime deadline) {
  const std::string text = absl::StrCat(
      "Mainstay writes this to learn whether the storage refuses to overwrite objects. ", RandomHex(8), "\n");
  std::string md5;
  MAINSTAY_ASSIGN_OR_RETURN(ApiRequest request, MakePut(kProbe, Content::OfText(text), &md5));
  if (only_new) request.http.headers.push_back(client_.api().CreateOnlyHeader());
  const ApiClient::Expected expected = [&](const net::HttpAnswer& a) {
    return client_.api().IsTaken(a) || (only_new && MayRejectCondition(a));
  };
  return client_.Run([&] { return request; }, expected, deadline);
}

absl::StatusOr<bool> RemoteStore::RefusesOverwrites(MonoTime deadline) {
  // The probe object stays, so later runs need only one request.
  bool written = false, rejected = false;
  while (!refuses_) {
    MAINSTAY_ASSIGN_OR_RETURN(const net::HttpAnswer answer, PutProbe(true, deadline));
    if (client_.api().IsTaken(answer)) {
      refuses_ = true;
    } else if (answer.code / 100 == 2) {
      if (written) refuses_ = false;
    } else if (rejected) {
      refuses_ = false;
    } else {
      // The condition is to blame only if the PUT succeeds without it, and then fails with it again.
      MAINSTAY_RETURN_IF_ERROR(PutProbe(false, deadline).status());
      rejected = true;
    }
    written = true;
  }
  return *refuses_;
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
  if (beyond(answer)) return absl::OkStatus();  // the range starts after the object's end
  if (answer.code != code)
    return absl::FailedPreconditionError(absl::StrCat(
        Describe(), " does not support range requests; check the storage and any gateway in front of it"));
  const std::string written = client_.api().WrittenMd5(answer);
  if (!checked || written.empty() || written == Hex(md5.Finish())) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(name, " in ", Describe(),
                                          " is damaged: its MD5 checksum does not match the one stored at "
                                          "upload; use another backup, or an earlier version of the object"));
}

absl::StatusOr<std::string> RemoteStore::FetchPage(PageQuery page, MonoTime deadline) {
  for (;;) {
    page.limit = std::min(page.limit, max_page_);
    ApiRequest request;
    request.http.target = client_.api().ListTarget(page);
    absl::StatusOr<net::HttpAnswer> answer = client_.Run([&] { return request; }, nullptr, deadline);
    if (answer.ok()) return std::move(answer->body);
    if (!absl::IsResourceExhausted(answer.status()) || page.limit <= kSmallPage) return answer.status();
    max_page_ = page.limit / 2;
  }
}

absl::Status RemoteStore::IncompleteListing() const {
  return absl::FailedPreconditionError(
      absl::StrCat(Describe(),
                   " returned an incomplete listing without a new token for the next page; check the storage "
                   "and any gateway in front of it"));
}

absl::StatusOr<std::vector<ObjectInfo>> RemoteStore::List(const ListQuery& query, MonoTime deadline) {
  std::vector<ObjectInfo> out;
  std::string after = query.after.empty() ? "" : Key(query.after);
  std::string token;
  while (out.size() < query.limit) {
    MAINSTAY_ASSIGN_OR_RETURN(
        const std::string text,
        FetchPage({Key(query.prefix), after, token, std::min(query.limit, kListPage)}, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Listing page, ParseListing(text));
    for (const ObjectInfo& object : page.objects) {
      if (object.name <= after) {
        return absl::FailedPreconditionError(absl::StrCat(
            Describe(), " lists objects out of order, or not after a name; it cannot hold backups"));
      }
      after = object.name;
      if (out.size() < query.limit) Take(object, &out);
    }
    if (!page.truncated) break;
    // A page may be empty, as among delete markers: then only the token leads on.
    if (page.objects.empty() && (page.next.empty() || page.next == token)) return IncompleteListing();
    token = page.next;
  }
  return out;
}

absl::Status RemoteStore::DeleteExisting(const std::string& name, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CheckName(name));
  return client_.Run([&] { return ForObject("DELETE", name); }, nullptr, deadline).status();
}

absl::Status RemoteStore::Delete(const std::string& name, MonoTime deadline) {
  const absl::Status status = DeleteExisting(name, deadline);
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

}  // namespace mainstay::store
