mainstay_library(NAME base
  SOURCES backoff.cc file.cc json.cc log.cc memory.cc mounted_file.cc plain_text.cc random.cc refused_setting.cc secrets.cc strings.cc thread.cc time.cc unknown_data.cc user.cc wall_clock.cc
  DEPS absl::status absl::statusor absl::strings nlohmann_json::nlohmann_json Threads::Threads)
