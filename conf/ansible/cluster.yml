---
# ansible-playbook -i alpha,beta,gamma cluster.yml
# The nodes have the packages of Lockstep, corosync and the service.
- name: A PostgreSQL server that fails over
  hosts: alpha,beta,gamma
  become: true
  gather_facts: false
  roles:
    - role: lockstep
  vars:
    lockstep_setup:
      first: alpha
      first-disk: /dev/sdb
      second: beta
      second-disk: /dev/sdb
      third: gamma
      secure: true
    lockstep_services:
      r0:
        recipe: postgresql
        address: 192.0.2.10/24
