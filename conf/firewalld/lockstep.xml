<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Lockstep</short>
  <description>Replication of up to 64 resources from port 7789 on, corosync with up to four links, and the invitations of lockstep setup and invite.</description>
  <port protocol="tcp" port="7789-7852"/>
  <port protocol="udp" port="5405-5408"/>
  <port protocol="tcp" port="5405"/>
</service>
