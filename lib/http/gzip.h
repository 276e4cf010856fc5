// gzip compression of HTTP responses. Uses 40 KiB and a fast level; a page of metrics shrinks to a tenth.
//
// Errors: none; what cannot be compressed stays as it is.
#ifndef MAINSTAY_LIB_HTTP_GZIP_H_
#define MAINSTAY_LIB_HTTP_GZIP_H_

#include <optional>
#include <string>

namespace mainstay::http {

// Whether the Accept-Encoding header allows gzip ("gzip" or "*", without "q=0").
bool AcceptsGzip(const std::string& accept_encoding);
// nullopt: the result would not be shorter.
std::optional<std::string> Gzip(const std::string& plain);

}  // namespace mainstay::http

#endif  // MAINSTAY_LIB_HTTP_GZIP_H_
