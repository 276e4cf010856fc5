// Runs jobs side by side and takes their results in the order in which they began. All parallel work on backups
// is built on it: downloads, uploads and zstd.
//
//   if (pipeline.full()) MAINSTAY_RETURN_IF_ERROR(pipeline.Await());
//   Lane* lane = &lanes[pipeline.next()];
//   pipeline.Start([lane] { ... });
//
// A lane runs one job at a time. The owner keeps one set of buffers for each lane, which bounds the memory, and
// declares them before the pipeline, so that they outlive the jobs. A lane's thread starts with its first job,
// at the caller's priority, and ends with the pipeline.
// Thread rules: one thread.
#ifndef MAINSTAY_LIB_BACKUP_PIPELINE_H_
#define MAINSTAY_LIB_BACKUP_PIPELINE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace mainstay::backup {

class Pipeline {
 public:
  // `name`: of its threads.
  Pipeline(std::string name, size_t lanes);
  // Waits for the running jobs: the owner interrupts them first.
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  bool empty() const { return started_ == awaited_; }
  bool full() const { return started_ - awaited_ == lanes_.size(); }
  size_t next() const { return started_ % lanes_.size(); }    // the lane that Start takes
  size_t oldest() const { return awaited_ % lanes_.size(); }  // the lane that Await frees
  bool ready() const;                                         // there is a job, and Await would not wait

  // Only if not full(). The job needs a deadline of its own.
  void Start(std::function<absl::Status()> job);
  // Only if not empty(). Returns what the oldest job returned.
  absl::Status Await();

 private:
  struct Worker;

  const std::string name_;
  std::vector<std::unique_ptr<Worker>> lanes_;
  size_t started_ = 0, awaited_ = 0;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PIPELINE_H_
