// Work that ends in other ways than that of examples/worker, on the same lock.
//
//   lifecycle returns|throws|lingers NAME
#include <mainstay/elector.h>

#include <iostream>
#include <stdexcept>
#include <thread>

using namespace std::chrono_literals;

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const std::string how = argv[1], name = argv[2];
  mainstay::KubeElector elector(
      {.lock = "worker", .name = name, .lease = 4s, .act = 500ms, .min_epoch = 100});
  const auto work = [&](const mainstay::Term& term) {
    const auto step = [&] { std::cout << name << " works in epoch " << term.epoch() << '\n' << std::flush; };
    step();
    if (how == "throws") throw std::runtime_error("thrown by the work");
    if (how != "lingers") return;
    std::thread stopper([&] { elector.Stop(); });
    term.Sleep(1h);
    stopper.join();
    for (int i = 0; i < 30; ++i) {  // for longer than the lease
      step();
      std::this_thread::sleep_for(200ms);
    }
  };
  try {
    const absl::Status status = elector.Run(work);
    std::cerr << status << '\n';
    return status.ok() ? 0 : 1;
  } catch (const std::runtime_error&) {
    return 4;
  }
}
