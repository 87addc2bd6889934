# The first node discovers the cluster, and creates the secrets. The others get copies.
- name: Configure the node
  block:
    - name: Create a directory for the passwords
      ansible.builtin.tempfile:
        path: /run
        state: directory
      register: remora_private

    - name: Write the passwords
      ansible.builtin.copy:
        content: "{{ item.value }}"
        dest: "{{ remora_private.path }}/{{ item.key }}"
        mode: "0600"
      loop: "{{ {'server': remora_server_password, 'proxysql': remora_proxysql_password} | dict2items }}"
      when: item.key == 'proxysql' or inventory_hostname == remora_first
      no_log: true

    - name: Run remora init
      ansible.builtin.command:
        argv: "{{ ['remora', 'init', '--create-accounts'] + cluster + peers + own + remora_init_options }}"
        creates: /etc/remora/config.yaml
      vars:
        cluster: [--cluster, "{{ remora_cluster }}", --server, "{{ remora_server }}", --user, "{{ remora_server_user }}",
                  --password-file, "{{ remora_private.path }}/server"]
        peers: >-
          [{% for name in groups.remora if name != inventory_hostname %}
          "--peer={{ name }}={{ hostvars[name].remora_address | default(hostvars[name].ansible_host) | default(name) }}",
          {% endfor %}]
      when: inventory_hostname == remora_first

    - name: Read the files of the first node
      ansible.builtin.command: remora init export
      delegate_to: "{{ remora_first }}"
      register: remora_export
      changed_when: false
      no_log: true
      when: inventory_hostname != remora_first

    - name: Run remora init join
      ansible.builtin.command:
        argv: "{{ ['remora', 'init', 'join'] + own }}"
        stdin: "{{ remora_export.stdout | string }}"
        creates: /etc/remora/config.yaml
      register: remora_join
      failed_when: false
      no_log: true
      when: inventory_hostname != remora_first

    - name: Check that the node has joined
      ansible.builtin.fail:
        msg: "{{ remora_join.stderr | default(remora_join.msg) }}"
      when: remora_join.rc | default(0) != 0
  vars:
    own: [--address, "{{ inventory_hostname }}={{ remora_address }}", --proxysql, "{{ remora_proxysql }}",
          --proxysql-user, "{{ remora_proxysql_user }}", --proxysql-password-file, "{{ remora_private.path }}/proxysql"]
  always:
    - name: Remove the passwords
      ansible.builtin.file:
        path: "{{ remora_private.path }}"
        state: absent
      when: remora_private.path is defined
