- name: Install a fleet
  hosts: remora
  become: true
  any_errors_fatal: true
  roles: [remora]
