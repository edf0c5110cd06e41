// Pacemaker's configuration as it is read.
#include <cstring>
#include <string>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::cib;

constexpr const char* text = R"(
<cib validate-with="pacemaker-3.9" epoch="7" num_updates="2" admin_epoch="1" have-quorum="1">
 <configuration>
  <crm_config>
   <cluster_property_set id="first"><nvpair id="a" name="stonith-enabled" value="No"/>
   </cluster_property_set>
   <cluster_property_set id="second"><nvpair id="b" name="stonith-enabled" value="true"/>
   </cluster_property_set>
  </crm_config>
  <nodes>
   <node id="1" uname="Alpha"><instance_attributes id="n"><nvpair id="c" name="site" value="x"/>
   </instance_attributes></node>
   <node id="2" uname="beta"/><node id="3" uname="10.0.0.1" type="ping"/>
  </nodes>
  <resources>
   <template id="t" class="ocf" provider="linbit" type="drbd">
    <operations><op id="o1" name="monitor" interval="10s" role="Master" timeout="20"/></operations>
   </template>
   <master id="ms">
    <meta_attributes id="m"><nvpair id="d" name="notify" value="true"/></meta_attributes>
    <group id="g"><primitive id="p" template="t">
     <instance_attributes id="i"><nvpair id="e" name="drbd_resource" value="r0"/>
     </instance_attributes></primitive></group>
   </master>
   <clone id="cl"><primitive id="q" class="ocf" provider="linbit" type="drbd">
     <instance_attributes id="j"><nvpair id="f" name="drbd_resource" value="r1"/>
     </instance_attributes></primitive></clone>
   <primitive id="fs" class="ocf" provider="heartbeat" type="Filesystem"/>
  </resources>
  <constraints>
   <rsc_order id="o" first="ms" first-action="promote" then="fs" then-action="start"
    kind="Mandatory"/>
   <rsc_order id="s"><resource_set id="s1" action="promote"><resource_ref id="ms"/></resource_set>
    <resource_set id="s2"><resource_ref id="fs"/><resource_ref id="q"/></resource_set></rsc_order>
   <rsc_colocation id="c1" rsc="fs" with-rsc="ms" with-rsc-role="Master" score="INFINITY"/>
   <rsc_ticket id="x" rsc="fs" ticket="t"/>
  </constraints>
 </configuration>
 <status><node_state uname="beta" in_ccm="0" crmd="0" join="down" expected="down">
  <transient_attributes id="2"><instance_attributes id="status-2">
   <nvpair id="y" name="master-p" value="10000"/></instance_attributes></transient_attributes>
 </node_state></status>
</cib>)";

configuration read() {
    auto made = parse_configuration(text, "f");
    if (!made) {
        fail_msg("%s", made.error().text().c_str());
    }
    return *std::move(made);
}

void what_it_says_is_found(void**) {
    const configuration its = read();
    assert_true(its.at == (version{1, 7, 2}) && its.has_quorum && its.schema == 3);
    assert_false(its.is_on("stonith-enabled", true));
    assert_true(its.is_on("startup-fencing", true));
    assert_int_equal(its.nodes.size(), 2);
    assert_string_equal(its.find_node("alpha")->attributes.at("site").c_str(), "x");
    const node_state& beta = its.states.at("beta");
    assert_true(!beta.is_member && !beta.is_online && beta.is_expected_down);
    assert_string_equal(beta.attributes.at("master-p").c_str(), "10000");
    assert_int_equal(its.constraints, 4);
}

// Pacemaker 3.0.2 calls them so, and goes on to know the old names.
void properties_of_fencing_have_two_names(void**) {
    const std::string old_name = "<nvpair id=\"b\" name=\"stonith-enabled\" value=\"true\"/>";
    std::string changed = text;
    changed.replace(changed.find(old_name), old_name.size(),
                    old_name + R"(<nvpair id="b1" name="fencing-action" value="off"/>
                                  <nvpair id="b2" name="fencing-enabled" value="true"/>)");
    const auto its = parse_configuration(changed, "f");
    assert_true(its.has_value());
    assert_true(its->is_on("stonith-enabled", false)); // though the old name says "No"
    assert_string_equal(its->properties.at("stonith-action").c_str(), "off");
    assert_string_equal(its->said_as("stonith-enabled").c_str(), "fencing-enabled");
    assert_string_equal(its->said_as("stonith-timeout").c_str(), "stonith-timeout");
    assert_string_equal(read().said_as("stonith-enabled").c_str(), "stonith-enabled");
}

void a_host_is_the_node_of_its_name_with_or_without_domain(void**) {
    const configuration its = read();
    assert_string_equal(its.node_of_host("alpha.example.com")->name.c_str(), "Alpha");
    assert_ptr_equal(its.state_of_host("beta.example.com"), &its.states.at("beta"));
    assert_null(its.node_of_host("gamma"));
    assert_null(its.node_of_host("al"));
}

void a_resource_has_its_templates_operations_and_its_clone(void**) {
    const configuration its = read();
    const resource* const drbd = its.find_resource("p");
    assert_string_equal(drbd->agent.c_str(), "ocf:linbit:drbd");
    assert_int_equal(drbd->operations.size(), 1);
    const collection* const clone = its.clone_of("r0");
    assert_string_equal(clone->id.c_str(), "ms");
    assert_true(clone->is_promotable && clone->meta.at("notify") == "true");
    assert_false(its.clone_of("r1")->is_promotable);
    assert_null(its.clone_of("r2"));
}

void sets_are_pairs_of_neighbours(void**) {
    const configuration its = read();
    assert_int_equal(its.orders.size(), 3);
    assert_string_equal(its.orders[1].first.c_str(), "ms");
    assert_string_equal(its.orders[1].first_role.c_str(), "promote");
    assert_string_equal(its.orders[2].then.c_str(), "q");
    assert_string_equal(its.colocations[0].first.c_str(), "ms");
    assert_string_equal(its.colocations[0].first_role.c_str(), "Master");
}

void what_is_none_is_refused_with_its_place(void**) {
    assert_string_equal(parse_configuration("<cib>", "f").error().where.c_str(), "f:1");
    assert_string_equal(parse_configuration("<other/>", "f").error().where.c_str(), "f:1");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_it_says_is_found),
        cmocka_unit_test(properties_of_fencing_have_two_names),
        cmocka_unit_test(a_host_is_the_node_of_its_name_with_or_without_domain),
        cmocka_unit_test(a_resource_has_its_templates_operations_and_its_clone),
        cmocka_unit_test(sets_are_pairs_of_neighbours),
        cmocka_unit_test(what_is_none_is_refused_with_its_place),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
