// Runs the state machine of examples/host/queue.cpp through the test kit.
#pragma GCC diagnostic ignored "-Wreturn-type" // only `main` may end without a return
#define main example_main
#include "queue.cpp"
#undef main

int main()
{
    const auto make = [](uint64_t) { return std::make_shared<queue>(); };
    const auto client = [](raftcore::group &group, uint64_t number) {
        group.propose(number % 3 == 0 ? "pop" : "push tea").ignore();
    };
    auto simulation = raftcore::simulation<queue>::create({/* seed */ 1}, make).value();
    if (simulation.run(60, client)) return 0;
    std::cerr << simulation.report().value().text() << "\n";
    return 1;
}
