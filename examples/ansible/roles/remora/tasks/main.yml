- name: Copy the package
  ansible.builtin.copy:
    src: "{{ remora_package }}"
    dest: /var/cache/{{ remora_package | basename }}
    mode: "0644"

- name: Verify the checksum of the package
  ansible.builtin.stat:
    path: /var/cache/{{ remora_package | basename }}
    checksum_algorithm: sha256
  register: remora_copy
  failed_when: remora_copy.stat.checksum != remora_package_sha256
  when: not ansible_check_mode

# An upgrade restarts the sidecar, so only one node at a time may do it.
- name: Install the deb
  ansible.builtin.apt:
    deb: /var/cache/{{ remora_package | basename }}
    install_recommends: false
  throttle: 1
  when: remora_package is search('\.deb$')

- name: Install the rpm
  ansible.builtin.dnf:
    name: /var/cache/{{ remora_package | basename }}
    disable_gpg_check: true # the release signs SHA256SUMS, and not the rpm
  throttle: 1
  when: remora_package is search('\.rpm$')

- name: Look for a configuration
  ansible.builtin.stat:
    path: /etc/remora/config.yaml
    get_checksum: false
  register: remora_config

- name: Configure the nodes that have none
  ansible.builtin.include_tasks: configure.yml
  vars:
    remora_configured: >-
      {{ groups.remora | map('extract', hostvars) | selectattr('remora_config', 'defined')
      | selectattr('remora_config.stat.exists') | map(attribute='inventory_hostname') | list }}
    remora_first: "{{ (remora_configured + groups.remora) | first }}"
  when: not remora_config.stat.exists

- name: Start the sidecar and its watchdog
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: true
    state: started
  loop: [remora, remora-watchdog]

- name: Wait for the fleet
  ansible.builtin.command:
    argv: [remora, status, "{{ remora_cluster }}", --json]
  register: remora_status
  until: remora_status.rc in [0, 7]
  retries: 60
  delay: 1
  changed_when: false
  failed_when: remora_status.rc not in [0, 7]
  check_mode: false

# In observe mode, this changes no database server. The next task fails if an error remains.
- name: Correct the settings of ProxySQL
  ansible.builtin.command:
    argv: [remora, doctor, "{{ remora_cluster }}", --fix, --yes]
  register: remora_doctor
  failed_when: remora_doctor.rc not in [0, 2, 6]
  changed_when: true
  run_once: true
  when: remora_manage | bool and (remora_status.stdout | from_json).clusters[0].observed

- name: Let Remora manage the cluster
  ansible.builtin.command:
    argv: [remora, cluster, manage, "{{ remora_cluster }}"]
  register: remora_managed
  until: remora_managed.rc == 0
  retries: 15
  delay: 2
  changed_when: true
  run_once: true
  when: remora_manage | bool and (remora_status.stdout | from_json).clusters[0].observed
