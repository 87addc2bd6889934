# Restarts each database server once for a change:
#   ansible-playbook -i inventory.yml rolling-restart.yml -e change=2027-01-patch
# A second run with the same name continues after a failure, and otherwise changes nothing.
- name: Find the primary
  hosts: databases
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Set the defaults
      ansible.builtin.set_fact:
        cluster: "{{ remora_cluster | default('main') }}"
        server: "{{ remora_server | default((ansible_host | default(inventory_hostname)) ~ ':3306') }}"
        marker: "{{ marker_directory | default('/var/lib') }}/remora-restart-{{ inventory_hostname }}-{{ change }}"

    - name: Read the status
      ansible.builtin.command:
        argv: [remora, status, "{{ cluster }}", --json]
      delegate_to: "{{ groups.remora[0] }}"
      run_once: true
      register: status
      changed_when: false
      failed_when: status.rc not in [0, 7]

    - name: Put the primary last, and a drained server first
      ansible.builtin.group_by:
        key: restart_{{ 'last' if server == state.primary else 'first' if server in drained else 'next' }}
      vars:
        state: "{{ (status.stdout | from_json).clusters[0] }}"
        drained: "{{ state.downtimes | map(attribute='server') | list }}"
      changed_when: false

- name: Restart one server at a time
  hosts: restart_first:restart_next:restart_last
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Look for the marker of this change
      ansible.builtin.stat:
        path: "{{ marker }}"
      register: done

    - name: Drain and restart the server
      when: not done.stat.exists
      block:
        # This switches over if the server is the primary.
        - name: Drain the server
          ansible.builtin.command:
            argv: [remora, server, drain, "{{ cluster }}", "{{ server }}", --reason, "{{ change }}"]
          delegate_to: "{{ groups.remora[0] }}"
          changed_when: true

        # Add your own tasks here, such as an upgrade of the packages.
        - name: Restart the server
          ansible.builtin.command: "{{ restart_command | default('systemctl restart mariadb') }}"
          changed_when: true

        - name: Write the marker
          ansible.builtin.copy:
            content: ""
            dest: "{{ marker }}"
            mode: "0644"

    - name: Return the server to service
      ansible.builtin.command:
        argv: [remora, server, undrain, "{{ cluster }}", "{{ server }}"]
      delegate_to: "{{ groups.remora[0] }}"
      changed_when: true
      when: not done.stat.exists or 'restart_first' in group_names
