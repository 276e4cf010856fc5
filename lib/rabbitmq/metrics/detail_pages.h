// Proxies rabbitmq_prometheus' per-queue, per-connection and per-channel metrics under their usual paths:
// /metrics/per-object, /metrics/detailed?family=...&vhost=..., /metrics/memory-breakdown.
//
//   DetailPages pages({.relay = {.port = 15692}});
//   if (DetailPages::Takes(request.path)) pages.Answer(request, now, reply);
//
// - Filters are validated before they are forwarded: keys family, vhost and queue, at most 32, families
//   [a-z_]{1,64}, no control characters; anything else is 400.
// - Scrapers that ask for the same page at the same time share one answer; at most `pages` different ones are
//   fetched at a time, more get 503.
// - An unavailable page is answered with 200 and mainstay_rabbitmq_page_up 0 (label `page`), so that
//   maintenance does not look like a dead target.
// - A page is truncated at max_body, as in Relay, and cached for a second.
//
// Thread rules: made, asked and destroyed on one thread; `reply` is called on another, once.
#ifndef MAINSTAY_LIB_RABBITMQ_METRICS_DETAIL_PAGES_H_
#define MAINSTAY_LIB_RABBITMQ_METRICS_DETAIL_PAGES_H_

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/metrics/scraper.h"
#include "lib/rabbitmq/metrics/relay.h"

namespace mainstay::rabbitmq {

// Path and query for the plugin; InvalidArgument says what is wrong with the request.
absl::StatusOr<std::string> DetailTarget(const http::Request& request);

class DetailPages {
 public:
  struct Options {
    RelayOptions relay;         // target and max_body are overwritten
    size_t max_body = 8 << 20;  // the HTTP server's max_answer_bytes must be more
    size_t pages = 4;
    Duration patience = Relay::kPatience;
  };
  explicit DetailPages(Options options) : options_(std::move(options)) {}

  static bool Takes(const std::string& path);
  // Replies once.
  void Answer(const http::Request& request, MonoTime now, const http::Reply& reply);

 private:
  struct Page {
    std::unique_ptr<metrics::Scraper> scraper;
    std::shared_ptr<std::atomic<int>> asked;  // number of waiting scrapers
    MonoTime used;
  };
  Page* Find(const std::string& target, MonoTime now);

  const Options options_;
  std::map<std::string, Page> pages_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_METRICS_DETAIL_PAGES_H_
