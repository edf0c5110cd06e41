# rpmbuild -ta lockstep-VERSION.tar.gz, of: git archive --prefix=lockstep-VERSION/ -o lockstep-VERSION.tar.gz HEAD
# --define 'prebuilt DIRECTORY' packages an existing CMake build, so that the tests need not compile twice.

%global build_directory %{?prebuilt}%{!?prebuilt:build/rpm}
%global units %{_prefix}/lib/systemd/system

Name:           lockstep
Version:        0.5.0
Release:        1%{?dist}
Summary:        Replicated block device with automatic failover
License:        GPL-2.0-only
Source0:        %{name}-%{version}.tar.gz

BuildRequires:  cmake >= 3.25, ninja-build, gcc-c++ >= 11
BuildRequires:  cmake(CLI11), cmake(fmt), cmake(nlohmann_json), cmake(tl-expected)
BuildRequires:  pkgconfig(blkid), pkgconfig(mount), pkgconfig(fuse3), pkgconfig(libmicrohttpd), pkgconfig(ncursesw)
BuildRequires:  pkgconfig(libcmap), pkgconfig(libcpg), pkgconfig(libquorum), pkgconfig(libqb) >= 2.0.5
BuildRequires:  pkgconfig(libsystemd), pkgconfig(liburing) >= 2.3, pkgconfig(libxml-2.0), pkgconfig(libxxhash)
BuildRequires:  pkgconfig(libzstd), pkgconfig(openssl) >= 3, pkgconfig(pacemaker-fencing)
Recommends:     corosync, psmisc, resource-agents, systemd-container
Conflicts:      drbd-utils, drbdlinks

%description
Lockstep keeps a volume on two or more hosts, and moves the service when one
of them dies or hangs. It replaces DRBD, its tools and the fencing scripts
without a kernel module, and reads their configuration and disks.

%prep
%autosetup

%build
%if %{undefined prebuilt}
%{?set_build_flags}
cmake -S . -B %{build_directory} -G Ninja -DCMAKE_INSTALL_PREFIX=%{_prefix} \
    -DLOCKSTEP_TESTS=OFF -DLOCKSTEP_UNITY=ON -DLOCKSTEP_LTO=ON
cmake --build %{build_directory} --target programs %{?_smp_mflags}
%endif

%install
DESTDIR=%{buildroot} cmake --install %{build_directory} --prefix %{_prefix} %{?prebuilt:--strip}
cd %{buildroot}
rm .%{_datadir}/doc/lockstep/COPYING
# chkconfig owns /etc/init.d, and Heartbeat and needrestart are not packaged here.
mv etc/init.d/drbd .%{_prefix}/lib/drbd/scripts/drbd
rm -r etc/init.d etc/ha.d etc/needrestart
sed -i 's,/etc/init.d/drbd,%{_prefix}/lib/drbd/scripts/drbd,' .%{units}/drbd.service
grep -rlI /etc/default/ .%{_prefix}/lib .%{_mandir} .%{_datadir}/doc | xargs sed -i 's,/etc/default/,/etc/sysconfig/,g'
gzip -9n .%{_mandir}/man?/*

%check
%{buildroot}%{_sbindir}/lockstep --version

# The package never enables, starts or stops a unit.
%post
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
# Running resources get a last valid configuration.
drbdadm sh-nop >/dev/null 2>&1 || :

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%license COPYING
%doc %{_datadir}/doc/lockstep
%dir %{_sysconfdir}/drbd.d
%dir %{_sysconfdir}/lockstep
%dir %{_sysconfdir}/lockstep/recipes
%config(noreplace) %{_sysconfdir}/drbd.conf
%config(noreplace) %{_sysconfdir}/drbd.d/global_common.conf
%config(noreplace) %{_sysconfdir}/drbdlinks.conf
%config(noreplace) %attr(0600, root, root) %{_sysconfdir}/lockstep.conf
%{_sbindir}/*
%{_prefix}/lib/drbd
%{_prefix}/lib/lockstep
%{_prefix}/lib/firewalld/services/lockstep.xml
%{_prefix}/lib/ocf/resource.d/*
%{_prefix}/lib/tmpfiles.d/lockstep.conf
%{_prefix}/lib/udev/rules.d/*-drbd.rules
%{units}/*
%{_datadir}/bash-completion/completions/*
%{_datadir}/cluster/drbd.sh
%{_datadir}/lockstep
%{_mandir}/man?/*

%changelog
* Sun Jan 10 2027 Lockstep developers <root@localhost> - 0.5.0-1
- The file ChangeLog lists the changes.

* Tue Jan 05 2027 Lockstep developers <root@localhost> - 0.4.0-1
- See ChangeLog.
