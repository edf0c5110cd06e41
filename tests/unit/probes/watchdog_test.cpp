// The watchdog reports what its driver really does. The device is /dev/null, and this program's
// ioctl() is the driver.
#include <linux/watchdog.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "daemon/lockstepd/health/watchdog.hpp"
#include "unit/cmocka.hpp"

namespace {

using lockstep::probes::watchdog;

struct driver_state {
    int timeout_s = 16;
    bool is_timeout_fixed = false;
    unsigned options = WDIOF_MAGICCLOSE;
    int feedings = 0;
} driver;

struct fake_sysfs {
    explicit fake_sysfs(const char* nowayout) {
        driver = {};
        assert_non_null(::mkdtemp(path.data()));
        std::filesystem::create_directories(path + "/dev/char/1:3");
        std::ofstream(path + "/dev/char/1:3/nowayout") << nowayout;
    }
    ~fake_sysfs() { std::filesystem::remove_all(path); }
    fake_sysfs(const fake_sysfs&) = delete;
    fake_sysfs& operator=(const fake_sysfs&) = delete;

    std::string path = "/tmp/lockstep-watchdog-XXXXXX";
};

void an_ordinary_device_is_armed_and_disarmed(void**) {
    const fake_sysfs sysfs("0\n");
    watchdog it(sysfs.path);
    assert_true(it.feed("/dev/null").has_value());
    assert_string_equal(it.facts()->text().c_str(),
                        "watchdog /dev/null: time-out 45 s; a stop of lockstepd disarms it");
    assert_string_equal(it.facts()->defect().c_str(), "");
    assert_true(it.feed("").has_value());
    assert_false(it.facts().has_value());
    assert_int_equal(driver.feedings, 1);
}

void a_device_with_nowayout_is_fed_after_it_has_left_the_configuration(void**) {
    const fake_sysfs sysfs("1\n");
    watchdog it(sysfs.path);
    assert_true(it.feed("/dev/null").has_value());
    assert_true(it.feed("").has_value());
    assert_int_equal(driver.feedings, 2);
    assert_true(
        it.facts()->text().ends_with("has nowayout, so a stop of lockstepd resets this node"));
}

void a_refused_timeout_is_reported(void**) {
    const fake_sysfs sysfs("");
    driver.is_timeout_fixed = true;
    watchdog it(sysfs.path);
    assert_true(it.feed("/dev/null").has_value());
    assert_false(it.facts()->nowayout.has_value());
    assert_true(
        it.facts()->defect().starts_with("/dev/null has a time-out of 16 s instead of 45 s"));
    assert_true(it.starve());
    assert_true(it.facts()->timeout_s == 16);
}

void a_device_that_stops_with_the_daemon_is_reported(void**) {
    const fake_sysfs sysfs("0\n");
    driver.options = 0;
    watchdog it(sysfs.path);
    assert_true(it.feed("/dev/null").has_value());
    assert_true(it.facts()->defect().starts_with("/dev/null stops when lockstepd dies"));
}

} // namespace

extern "C" int ioctl(int /*descriptor*/, unsigned long request, ...) noexcept {
    va_list arguments;
    va_start(arguments, request);
    void* const argument = va_arg(arguments, void*);
    va_end(arguments);
    if (request == WDIOC_KEEPALIVE) {
        ++driver.feedings;
    } else if (request == WDIOC_GETSUPPORT) {
        static_cast<watchdog_info*>(argument)->options = driver.options;
    } else if (request == WDIOC_GETTIMEOUT) {
        *static_cast<int*>(argument) = driver.timeout_s;
    } else if (request == WDIOC_SETTIMEOUT && !driver.is_timeout_fixed) {
        driver.timeout_s = *static_cast<int*>(argument);
    } else {
        errno = EOPNOTSUPP;
        return -1;
    }
    return 0;
}

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_ordinary_device_is_armed_and_disarmed),
        cmocka_unit_test(a_device_with_nowayout_is_fed_after_it_has_left_the_configuration),
        cmocka_unit_test(a_refused_timeout_is_reported),
        cmocka_unit_test(a_device_that_stops_with_the_daemon_is_reported),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
