// A sample C++ application that uses the host: it runs a single-member group in a new data folder.
#include <raftcore_host.hpp>

#include <cstdlib>
#include <iostream>

class echo : public raftcore::state_machine {
    raftcore::applied apply(std::string_view command, raftcore::position) override
    {
        return std::string(command);
    }
    void save(std::ostream &) const override {}
    void restore(std::istream &) override {}
};

int main()
{
    raftcore::host_options options{1, {{1, "127.0.0.1:0"}}};
    raftcore::host host = raftcore::host::open(std::getenv("FOLDER"), options).value();
    raftcore::group group = host.open_group(1, std::make_shared<echo>()).value();
    std::cout << "raftcore " << raftcore_version() << ": " << group.propose("applied").value()
              << '\n';
}
