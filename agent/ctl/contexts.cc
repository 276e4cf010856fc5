#include "agent/ctl/contexts.h"

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "agent/ctl/output_format.h"
#include "agent/ctl/table.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/rpc/api/address.h"

namespace mainstay::ctl {
namespace {

constexpr size_t kMaxFile = 256 * 1024;
constexpr size_t kMaxText = 4096;
constexpr size_t kMaxAddresses = 64;

// The file's JSON keys and the members that hold them.
constexpr std::pair<const char*, std::string Context::*> kTexts[] = {
    {"cluster", &Context::cluster},       {"config_file", &Context::config_file},
    {"token_file", &Context::token_file}, {"tls_dir", &Context::tls_dir},
    {"tls_ca", &Context::tls_ca},         {"tls_cert", &Context::tls_cert},
    {"tls_key", &Context::tls_key},       {"tls_name", &Context::tls_name}};
constexpr std::pair<const char*, std::vector<std::string> Context::*> kLists[] = {
    {"coordinators", &Context::coordinators}, {"addresses", &Context::addresses}};

bool IsContextName(const std::string& name) {
  const auto fine = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), fine);
}

std::vector<std::string> Flat(const std::vector<std::string>& lists) {
  std::vector<std::string> out;
  for (const std::string& list : lists) {
    for (const absl::string_view one : absl::StrSplit(list, ',', absl::SkipEmpty())) out.emplace_back(one);
  }
  return out;
}

// Saved paths are absolute, so that they work from any directory.
std::string Absolute(const std::string& path, const Program& program) {
  if (path.empty() || path[0] == '/') return path;
  const std::string here = Getenv(program, "PWD");
  return here.empty() ? path : absl::StrCat(here, "/", path);
}

// Resolves symbolic links, such as one into a dotfiles folder, so that writing does not replace the link.
std::string Followed(const std::string& file) {
  std::filesystem::path path = file;
  std::error_code error;
  for (int links = 0; links < 40 && std::filesystem::is_symlink(path, error); ++links)
    path = path.parent_path() / std::filesystem::read_symlink(path, error);
  return path.string();
}

std::string KnownNames(const Contexts& contexts) {
  return contexts.all.empty()
             ? "there is none yet: `mainstay context add NAME --coordinator ADDRESS`"
             : absl::StrCat("there ", contexts.all.size() == 1 ? "is " : "are ",
                            absl::StrJoin(contexts.all, ", ",
                                          [](std::string* out, const auto& c) { out->append(c.first); }));
}

absl::Status NoSuch(const std::string& name, const Contexts& contexts) {
  return absl::NotFoundError(
      absl::StrCat("no context ", Printable(Cut(name, 64)), "; ", KnownNames(contexts)));
}

bool HasExplicitTarget(const CommonFlags& common, const Program& program) {
  if (!common.addresses.empty() || !common.coordinators.empty() || !common.config_file.empty()) return true;
  for (const char* name :
       {"MAINSTAY_COORDINATOR", "MAINSTAY_ADDRESS", "MAINSTAY_CONFIG", "MAINSTAY_LISTEN_ADMIN"}) {
    if (!Getenv(program, name).empty()) return true;
  }
  return false;
}

void FillFrom(const Context& context, const std::string& name, CommonFlags* common) {
  const bool elsewhere = !common->addresses.empty();  // they may belong to another cluster
  if (common->addresses.empty() && common->coordinators.empty()) {
    common->addresses = context.addresses;
    common->coordinators = context.coordinators;
    common->from = absl::StrCat("context ", name);
  }
  if (common->cluster.empty() && !elsewhere) common->cluster = context.cluster;
  // Take all credentials from the context or none: a certificate and a key from two sources do not match.
  if (!common->tls_dir.empty() || !common->tls_ca.empty() || !common->tls_cert.empty() ||
      !common->tls_key.empty())
    return;
  if (common->config_file.empty()) common->config_file = context.config_file;
  if (common->token_file.empty()) common->token_file = context.token_file;
  common->tls_dir = context.tls_dir;
  common->tls_ca = context.tls_ca;
  common->tls_cert = context.tls_cert;
  common->tls_key = context.tls_key;
  if (common->tls_name.empty()) common->tls_name = context.tls_name;
}

absl::StatusOr<Context> ToContext(const CommonFlags& common, const Program& program) {
  Context out;
  out.coordinators = Flat(common.coordinators);
  out.addresses = Flat(common.addresses);
  if (out.coordinators.empty() && out.addresses.empty() && common.config_file.empty())
    return absl::InvalidArgumentError(
        "a context needs an address; give --coordinator ADDRESS, or --address ADDRESS of an agent");
  for (const auto* list : {&out.coordinators, &out.addresses}) {
    for (const std::string& one : *list) {
      if (const std::string problem = rpc::CheckAddress(one); !problem.empty())
        return absl::InvalidArgumentError(
            absl::StrCat(Printable(one), " ", problem, "; write host:port or unix:/path"));
    }
  }
  out.cluster = common.cluster;
  out.config_file = Absolute(common.config_file, program);
  out.token_file = Absolute(common.token_file, program);
  out.tls_dir = Absolute(common.tls_dir, program);
  out.tls_ca = Absolute(common.tls_ca, program);
  out.tls_cert = Absolute(common.tls_cert, program);
  out.tls_key = Absolute(common.tls_key, program);
  out.tls_name = common.tls_name;
  return out;
}

void ListContexts(const Contexts& contexts, const CommonFlags& common, const Program& program) {
  if (IsMachineReadable(common)) {
    *program.out << FormatMachineReadable(EncodeContexts(contexts), common);
    return;
  }
  Table table({"", "CONTEXT", "CLUSTER", "ASKS", "CERTIFICATE"}, 3, WidthOf(common));
  for (const auto& [name, c] : contexts.all) {
    std::string asks = absl::StrJoin(c.coordinators.empty() ? c.addresses : c.coordinators, ",");
    if (asks.empty()) asks = c.config_file;
    const std::string cert = c.tls_dir.empty() ? c.tls_cert : c.tls_dir;
    table.Add({name == contexts.current ? "*" : "", Printable(name),
               c.cluster.empty() ? "-" : Printable(c.cluster), Printable(asks),
               cert.empty() ? "-" : Printable(cert)});
  }
  if (contexts.all.empty()) {
    *program.out << "No context yet; `mainstay context add NAME --coordinator ADDRESS` makes one.\n";
  } else {
    *program.out << table.ToString(UseColour(program));
  }
}

// Changes `contexts` and returns the message to print.
absl::StatusOr<std::string> ChangeContexts(const std::string& verb, const std::string& name,
                                           const CommonFlags& common, const Program& program,
                                           Contexts* contexts) {
  if (!IsContextName(name))
    return absl::InvalidArgumentError(
        absl::StrCat(Printable(Cut(name, 64)), " is not a valid name; write 1 to 64 letters, digits, - _ ."));
  if (verb == "add") {
    MAINSTAY_ASSIGN_OR_RETURN(contexts->all[name], ToContext(common, program));
    if (contexts->current.empty()) contexts->current = name;
    return absl::StrCat(
        "context ", name, " is saved",
        contexts->current == name ? " and is now the default" : "; `mainstay context use` switches");
  }
  if (contexts->all.count(name) == 0) return NoSuch(name, *contexts);
  if (verb == "use") {
    contexts->current = name;
    return absl::StrCat("context ", name, " is now the default");
  }
  contexts->all.erase(name);
  if (contexts->current == name) contexts->current.clear();
  return absl::StrCat("context ", name, " is removed");
}

}  // namespace

std::string ContextsFile(const Program& program) {
  if (std::string file = Getenv(program, "MAINSTAY_CONTEXTS"); !file.empty()) return file;
  if (const std::string dir = Getenv(program, "XDG_CONFIG_HOME"); !dir.empty() && dir[0] == '/')
    return dir + "/mainstay/contexts.json";
  const std::string home = Getenv(program, "HOME");
  return home.empty() ? "" : home + "/.config/mainstay/contexts.json";
}

std::string EncodeContexts(const Contexts& contexts) {
  OrderedJson out;
  out["current"] = contexts.current;
  out["contexts"] = OrderedJson::object();
  for (const auto& [name, context] : contexts.all) {
    OrderedJson one = OrderedJson::object();
    for (const auto& [key, list] : kLists) {
      if (!(context.*list).empty()) one[key] = context.*list;
    }
    for (const auto& [key, text] : kTexts) {
      if (!(context.*text).empty()) one[key] = context.*text;
    }
    out["contexts"][name] = std::move(one);
  }
  return out.dump(2, ' ', false, OrderedJson::error_handler_t::replace) + "\n";
}

absl::StatusOr<Contexts> DecodeContexts(const std::string& text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxFile));
  const JsonView view(&json, "file");
  Contexts out;
  MAINSTAY_ASSIGN_OR_RETURN(out.current, view.StringOr("current", kMaxText, ""));
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView all, view.Object("contexts"));
  for (const auto& [name, value] : all.json().items()) {
    if (!IsContextName(name) || !value.is_object())
      return absl::InvalidArgumentError(
          absl::StrCat("contexts: ", Printable(Cut(name, 64)), " is not a context"));
    const JsonView one(&value, absl::StrCat("contexts.", name));
    Context context;
    for (const auto& [key, list] : kLists) {
      if (!one.Has(key)) continue;
      MAINSTAY_ASSIGN_OR_RETURN(context.*list, one.Strings(key, kMaxAddresses, kMaxText));
    }
    for (const auto& [key, text_of] : kTexts) {
      MAINSTAY_ASSIGN_OR_RETURN(context.*text_of, one.StringOr(key, kMaxText, ""));
    }
    out.all.emplace(name, std::move(context));
  }
  return out;
}

absl::StatusOr<Contexts> ReadContexts(const std::string& file) {
  // A missing file is not an error, even with a HOME such as /dev/null.
  std::error_code error;
  if (std::filesystem::status(file, error).type() == std::filesystem::file_type::not_found) return Contexts();
  const absl::StatusOr<std::string> text = ReadTextFile(file, kMaxFile);
  if (!text.ok()) return text.status();
  absl::StatusOr<Contexts> contexts = DecodeContexts(*text);
  if (contexts.ok()) return contexts;
  return absl::InvalidArgumentError(absl::StrCat(file, ": ", std::string(contexts.status().message()),
                                                 "; correct it, or delete it and add the contexts again"));
}

absl::Status WriteContexts(const std::string& file, const Contexts& contexts) {
  const std::string target = Followed(file);
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(DirName(target), 0700));
  return AtomicWriteFile(target, EncodeContexts(contexts));
}

absl::Status ApplyContext(CommonFlags* common, const Program& program) {
  std::string name = common->context.empty() ? Getenv(program, "MAINSTAY_CONTEXT") : common->context;
  if (name.empty() && HasExplicitTarget(*common, program)) return absl::OkStatus();
  const std::string file = ContextsFile(program);
  if (file.empty()) return absl::OkStatus();
  const absl::StatusOr<Contexts> contexts = ReadContexts(file);
  if (absl::IsPermissionDenied(contexts.status()) && name.empty() &&
      Getenv(program, "MAINSTAY_CONTEXTS").empty()) {
    *program.err << "mainstay: no context is used: " << std::string(contexts.status().message()) << "\n";
    return absl::OkStatus();
  }
  if (!contexts.ok()) return contexts.status();
  if (name.empty()) name = contexts->current;
  if (name.empty()) return absl::OkStatus();
  const auto it = contexts->all.find(name);
  if (it == contexts->all.end()) return NoSuch(name, *contexts);
  FillFrom(it->second, name, common);
  return absl::OkStatus();
}

int RunContextVerb(const std::string& verb, const std::string& name, const CommonFlags& common,
                   const Program& program) {
  const auto fail = [&](const absl::Status& why) {
    *program.err << "mainstay context " << verb << ": " << std::string(why.message()) << "\n";
    return kExitUsage;
  };
  const std::string file = ContextsFile(program);
  if (file.empty())
    return fail(absl::NotFoundError("neither HOME nor XDG_CONFIG_HOME is set; set $MAINSTAY_CONTEXTS"));
  absl::StatusOr<Contexts> contexts = ReadContexts(file);
  if (!contexts.ok()) return fail(contexts.status());
  if (verb == "list") {
    ListContexts(*contexts, common, program);
    return kExitOk;
  }
  const absl::StatusOr<std::string> said = ChangeContexts(verb, name, common, program, &*contexts);
  if (!said.ok()) return fail(said.status());
  if (const absl::Status written = WriteContexts(file, *contexts); !written.ok()) return fail(written);
  *program.out << *said << "\n";
  return kExitOk;
}

}  // namespace mainstay::ctl
