// What a guest uses by libvirt's description, and how its definition follows the running guest.
#include "daemon/services/guests/domain.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::guests;
using images = std::vector<image>;

std::string guest_with(const std::string& devices, const std::string& more = "") {
    return "<domain><uuid>1</uuid>" + more + "<devices>" + devices + "</devices></domain>";
}

std::string disk_of(const std::string& target, const std::string& file,
                    const std::string& more = "") {
    return "<disk type='file'><driver type='qcow2'/><source file=\"" + file + "\"/>" + more +
           "<target dev='" + target + "'/></disk>";
}

const std::string base = "<backingStore type='file' index='1'><format type='raw'/>"
                         "<source file='/a'/><backingStore/></backingStore>";

void all_that_a_guest_uses_is_found_in_any_layout(void**) {
    const domain found =
        parse_domain(
            guest_with(
                disk_of("vda", "/b &amp; c", base) +
                    "<disk device='cdrom'><target dev='hdc'/></disk>"
                    "<!-- <disk><source file='/no'/></disk> -->"
                    "<filesystem><source dir='/share'/></filesystem>"
                    "<filesystem><source dir='/keys'/><readonly/></filesystem>"
                    "<interface><source network='default' bridge='virbr0'/></interface>"
                    "<interface><source bridge='br0'/></interface>"
                    "<hostdev><source><address domain='0x0' bus='0x1a' slot='0x02' "
                    "function='0x1'/></source></hostdev><tpm><backend type='emulator'/></tpm>",
                "<os><loader>/code</loader><nvram>/vars</nvram></os>"),
            "f")
            .value();
    assert_true(found.disks.at(0).chain == (images{{"/b & c", "qcow2"}, {"/a", "raw"}}));
    assert_true(found.disks.at(0).is_chain_complete);
    assert_true(found.disks.size() == 2 && found.disks.at(1).chain.empty());
    assert_true(found.written ==
                (std::vector<std::string>{"/share", "/vars", "/var/lib/libvirt/swtpm/1"}));
    assert_true(found.needs == (std::set<std::string>{"bridge br0", "file /code", "file /keys",
                                                      "file /sys/bus/pci/devices/0000:1a:02.1",
                                                      "network default"}));
    assert_string_equal(parse_domain("<domain>\n<devices></domain>", "f").error().where.c_str(),
                        "f:2");
}

void a_disk_gets_the_whole_chain_of_its_copies(void**) {
    images moved = {{"/srv/b & c", "qcow2"}, {"/srv/a", "raw"}};
    for (const std::string& each :
         {disk_of("vda", "/b"), disk_of("vda", "/b", base),
          std::string(
              "<disk type='volume'><driver type='qcow2'/><source pool='p' volume='b'/></disk>")}) {
        const auto text = with_chains(guest_with(each), "f", [&](const disk&) { return moved; });
        const disk found = parse_domain(text.value(), "f").value().disks.at(0);
        assert_true(found.chain == moved && found.pool.empty());
    }
}

void the_definition_follows_the_running_disks_and_keeps_edits(void**) {
    const std::string before = guest_with(disk_of("vda", "/a") + disk_of("vdb", "/gone"));
    const std::string edited = guest_with(
        disk_of("vda", "/a") + disk_of("vdb", "/gone") + disk_of("vdd", "/next"), "<!-- mine -->");
    assert_true(with_changes(edited, "f", before, before) == edited);
    const std::string text =
        with_changes(edited, "f", before,
                     guest_with(disk_of("vda", "/overlay", base + "<alias name='virtio-disk0'/>") +
                                disk_of("vdc", "/attached")))
            .value();
    const domain found = parse_domain(text, "f").value();
    assert_int_equal(found.disks.size(), 3);
    assert_true(found.disks[0].chain == (images{{"/overlay", "qcow2"}, {"/a", "raw"}}));
    assert_true(found.disks[1].target == "vdd" && found.disks[2].target == "vdc");
    assert_true(text.find("<!-- mine -->") != std::string::npos);
    assert_true(text.find("alias") == std::string::npos && text.find("index") == std::string::npos);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(all_that_a_guest_uses_is_found_in_any_layout),
        cmocka_unit_test(a_disk_gets_the_whole_chain_of_its_copies),
        cmocka_unit_test(the_definition_follows_the_running_disks_and_keeps_edits),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
