<abi-corpus version='2.1' architecture='elf-amd-x86_64' soname='libraftcore.so.0'>
  <elf-needed>
    <dependency name='libc.so.6'/>
  </elf-needed>
  <elf-function-symbols>
    <elf-symbol name='raftcore_binding_cancel' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_binding_report_failed_task' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_binding_take_call' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_buffer_free' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_change_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_change_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_change_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_change_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_state_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_state_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_state_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_conf_state_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_config_init' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_details_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_entries_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_entries_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_entries_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_entry_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_error_set_message' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_create_group' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_delete_group' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_groups' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_open' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_open_group' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_status' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_folder_sync' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_add_learner' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_add_learner_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_add_member' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_add_member_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_backup' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_backup_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_barrier' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_barrier_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_close' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_close_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_delete' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_delete_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_failed_command' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_failed_command_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_hand_over' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_hand_over_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_index' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_local' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_open' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_open_many' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_open_session' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_open_session_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_propose' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_propose_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_propose_once' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_propose_once_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_read' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_read_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_read_fn' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_read_fn_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_remove_member' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_remove_member_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_replace_member' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_replace_member_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_skip_command' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_skip_command_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_snapshot_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_state_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_status' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_status_json' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_transfer_leadership' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_transfer_leadership_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_upgrade' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_upgrade_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_verify' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_verify_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_for_newer' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_for_newer_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_until_safe_to_stop' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_until_safe_to_stop_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_until_voter' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_wait_until_voter_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_watch_leadership' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_group_watch_leadership_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_hard_state_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_hard_state_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_hard_state_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_address' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_close' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_delete_group' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_delete_group_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_inspect_survivor' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_metric_values' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_metrics' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_open' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_recover_lost_quorum' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_recover_survivor' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_restore_backup' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_host_stored_groups' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_ids_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_input_read' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_last_error' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_kind_of' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_message_kind_text' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_advance' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_apply_conf_change' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_apply_conf_change_entry' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_bootstrap' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_campaign' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_create' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_deliver' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_describe_ready' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_details' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_forget_leader' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_has_ready' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_metrics' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_next' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_next_among' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_persist' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_persist_parts' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_poll_ready' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose_conf_change' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose_conf_change_entry' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose_kept' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose_many' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_propose_packed' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_read_index' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_ready' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_ready_fd' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_ready_word' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_recover_lost_quorum' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_release' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_report_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_report_unreachable' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_retry_appends' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_set_log' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_status' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_from' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_kept' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_many' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_message' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_messages' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_step_packed' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_storage_response' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_tick' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_tick_quiesced' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_transfer_leader' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_wake' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_node_write' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_output_write' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_progress_state_text' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_recoveries_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_role_text' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_session_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_session_propose' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_session_propose_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_session_repeat' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_session_repeat_async' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_advance' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_check' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_crash' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_create' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_cut' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_group' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_heal' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_leader' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_report' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_restart' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_run' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_simulation_step' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_decode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_describe' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_encode' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_is_reference' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_reader_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_reader_read' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_reader_seek' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_writer_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_writer_finish' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_snapshot_writer_write' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_state_machine_fail' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_status_text' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_append' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_apply_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_compact' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_create_callbacks' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_create_memory' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_create_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_entries' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_first_index' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_folder' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_initial_state' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_last_index' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_open' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_open_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_record' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_set_conf_state' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_set_hard_state' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_set_shared' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_store_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_term' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_write_membership' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_write_records' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_storage_write_snapshot' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_verification_destroy' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_version' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
    <elf-symbol name='raftcore_version_number' type='func-type' binding='global-binding' visibility='default-visibility' is-defined='yes'/>
  </elf-function-symbols>
  <abi-instr address-size='64' path='&lt;stdin&gt;' language='LANG_C11'>
    <type-decl name='char' size-in-bits='8' id='type-id-1'/>
    <array-type-def dimensions='1' type-id='type-id-1' size-in-bits='2048' id='type-id-2'>
      <subrange length='256' type-id='type-id-3' id='type-id-4'/>
    </array-type-def>
    <type-decl name='double' size-in-bits='64' id='type-id-5'/>
    <type-decl name='int' size-in-bits='32' id='type-id-6'/>
    <type-decl name='long int' size-in-bits='64' id='type-id-7'/>
    <class-decl name='raftcore_address' size-in-bits='128' is-struct='yes' visibility='default' id='type-id-8'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='address' type-id='type-id-10' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_answer' size-in-bits='512' is-struct='yes' visibility='default' id='type-id-11'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='status' type-id='type-id-13' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='data' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='message' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='silent' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='detail' type-id='type-id-17' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='480'>
        <var-decl name='reserved2' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_applied' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-18'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='status' type-id='type-id-13' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='32'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='data' type-id='type-id-15' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_buffer' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-19'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='data' type-id='type-id-20' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='len' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='owner' type-id='type-id-21' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_command' size-in-bits='320' is-struct='yes' visibility='default' id='type-id-22'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='time_us' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='data' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_commands' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-23'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-24' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_conf_change' size-in-bits='448' is-struct='yes' visibility='default' id='type-id-25'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='form' type-id='type-id-26' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='transition' type-id='type-id-27' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='steps' type-id='type-id-28' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='step_count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='context' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_conf_change_step' size-in-bits='128' is-struct='yes' visibility='default' id='type-id-29'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='node' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='kind' type-id='type-id-30' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_conf_state' size-in-bits='640' is-struct='yes' visibility='default' id='type-id-31'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='voters' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='learners' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='voters_outgoing' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='learners_next' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='auto_leave' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='608'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_config' size-in-bits='1216' is-struct='yes' visibility='default' id='type-id-32'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='seed' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='applied' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='max_message_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='max_committed_bytes_per_ready' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='max_uncommitted_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='max_inflight_messages' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='max_inflight_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='max_pending_reads' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='election_timeout_ticks' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='672'>
        <var-decl name='heartbeat_interval_ticks' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='read_only' type-id='type-id-33' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='736'>
        <var-decl name='message_forms' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='check_quorum' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='800'>
        <var-decl name='pre_vote' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='forward_proposals' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='864'>
        <var-decl name='validate_conf_changes' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='896'>
        <var-decl name='step_down_on_removal' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='928'>
        <var-decl name='votes_wait_for_sync' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='960'>
        <var-decl name='async_storage_writes' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='992'>
        <var-decl name='coalesce_appends' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='auto_persist' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1056'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='membership_index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='answer_stale_requests' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1184'>
        <var-decl name='snapshot_timeout_ticks' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_details' size-in-bits='384' is-struct='yes' visibility='default' id='type-id-34'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='state' type-id='type-id-35' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='membership' type-id='type-id-36' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='progress' type-id='type-id-37' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_entries' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-38'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-39' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_entry' size-in-bits='320' is-struct='yes' visibility='default' id='type-id-40'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='data' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='kind' type-id='type-id-41' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='288'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_error' size-in-bits='2176' is-struct='yes' visibility='default' id='type-id-42'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='status' type-id='type-id-13' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='detail' type-id='type-id-17' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='message' type-id='type-id-2' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_event' size-in-bits='640' is-struct='yes' visibility='default' id='type-id-43'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='kind' type-id='type-id-44' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='group' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='host' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='number' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='hosts' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='learners' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='text' type-id='type-id-10' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_folder_options' size-in-bits='448' is-struct='yes' visibility='default' id='type-id-45'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='segment_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='reserve_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='memory_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='log' type-id='type-id-46' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='log_user_data' type-id='type-id-21' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='log_finalizer' type-id='type-id-47' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_folder_state' size-in-bits='512' is-struct='yes' visibility='default' id='type-id-48'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='groups' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='syncs' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='bytes_written' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='unfinished_writes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='segments' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='bytes_in_memory' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='is_space_short' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='480'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_group_state' size-in-bits='1536' is-struct='yes' visibility='default' id='type-id-49'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='group' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='host' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='number' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='leader' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='commit' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='applied' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='last' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='commands' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='members' type-id='type-id-50' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='waits_for' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='960'>
        <var-decl name='stopped' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='is_ready' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1056'>
        <var-decl name='is_resting' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='machine_version' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1120'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='failed_command' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1216'>
        <var-decl name='skipped_commands' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1344'>
        <var-decl name='saves' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1408'>
        <var-decl name='restores' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1472'>
        <var-decl name='persists' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_hard_state' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-51'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='vote' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='commit' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_host_options' size-in-bits='2176' is-struct='yes' visibility='default' id='type-id-52'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='members' type-id='type-id-53' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='member_count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='listen' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='address' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='timeout_ms' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='416'>
        <var-decl name='election_timeout_ms' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='snapshot_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='snapshot_entries' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='snapshot_bytes_per_second' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='max_waiting_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='segment_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='reserve_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='memory_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='896'>
        <var-decl name='tls_authority' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='960'>
        <var-decl name='tls_certificate' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='tls_key' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='allow_unencrypted_network' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1120'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='on_event' type-id='type-id-54' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1216'>
        <var-decl name='event_user_data' type-id='type-id-21' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1280'>
        <var-decl name='event_finalizer' type-id='type-id-47' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1344'>
        <var-decl name='first_start' type-id='type-id-55' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1376'>
        <var-decl name='reserved2' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1408'>
        <var-decl name='cluster' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1472'>
        <var-decl name='metadata' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1600'>
        <var-decl name='request_window_ms' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1664'>
        <var-decl name='max_request_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1728'>
        <var-decl name='persist_interval_ms' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1760'>
        <var-decl name='balance_leaders' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1792'>
        <var-decl name='disable_control' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1824'>
        <var-decl name='reserved3' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1856'>
        <var-decl name='single_thread' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1888'>
        <var-decl name='reserved4' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1920'>
        <var-decl name='verify_interval_ms' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1984'>
        <var-decl name='preferred_leaders' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='2112'>
        <var-decl name='snapshots_on_demand' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='2144'>
        <var-decl name='reserved5' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_ids' size-in-bits='128' is-struct='yes' visibility='default' id='type-id-56'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-57' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_member' size-in-bits='832' is-struct='yes' visibility='default' id='type-id-58'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='host' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='number' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='address' type-id='type-id-10' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='lag' type-id='type-id-59' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='last_contact_ms' type-id='type-id-59' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='is_voter' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='352'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='is_lost' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='416'>
        <var-decl name='reserved2' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='metadata' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='never_votes' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='608'>
        <var-decl name='reserved3' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='health' type-id='type-id-60' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='672'>
        <var-decl name='reserved4' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='snapshot_sent_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='snapshot_total_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_members' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-61'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-62' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_message' size-in-bits='1152' is-struct='yes' visibility='default' id='type-id-63'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='to' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='from' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='log_term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='commit' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='vote' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='reject_hint' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='kind' type-id='type-id-64' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='544'>
        <var-decl name='reject' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='encoded' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='context' type-id='type-id-15' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='entries' type-id='type-id-65' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='snapshot' type-id='type-id-66' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='response_number' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_messages' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-67'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-68' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_metric_values' size-in-bits='896' is-struct='yes' visibility='default' id='type-id-69'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='answered' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='not_accepted' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='unknown' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='rejected' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='connections' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='log_syncs' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='log_bytes_written' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='log_unfinished_writes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='log_segments' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='log_bytes_in_memory' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='is_space_short' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='736'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='certificate_days' type-id='type-id-5' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='authority_days' type-id='type-id-5' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_metrics' size-in-bits='6848' is-struct='yes' visibility='default' id='type-id-70'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='elections' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='leaderships' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='proposals' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='proposals_dropped' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='conf_changes_replaced' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='committed' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='reads_confirmed' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='snapshots_sent' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='snapshots_restored' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='sends_skipped' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='received' type-id='type-id-71' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='2752'>
        <var-decl name='sent' type-id='type-id-71' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='4800'>
        <var-decl name='refused' type-id='type-id-71' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_new_group' size-in-bits='256' is-struct='yes' visibility='default' id='type-id-72'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='machine' type-id='type-id-73' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='members' type-id='type-id-53' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='member_count' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_new_groups' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-74'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-75' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_node_state' size-in-bits='896' is-struct='yes' visibility='default' id='type-id-76'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='vote' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='commit' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='applied' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='leader' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='first_index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='last_index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='transferring_to' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='pending_reads' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='uncommitted_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='role' type-id='type-id-77' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='800'>
        <var-decl name='faulted' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='has_ready' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='864'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_peer' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-78'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='context' type-id='type-id-15' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_progress' size-in-bits='576' is-struct='yes' visibility='default' id='type-id-79'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='id' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='match_index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='next_index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='pending_snapshot' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='inflight_messages' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='inflight_bytes' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='state' type-id='type-id-80' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='416'>
        <var-decl name='is_learner' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='recent_active' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='480'>
        <var-decl name='is_paused' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='flow_paused' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='544'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_progresses' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-81'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-82' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_proposed' size-in-bits='384' is-struct='yes' visibility='default' id='type-id-83'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='outcome' type-id='type-id-84' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='replace_reason' type-id='type-id-85' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='first' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='last' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='leader' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_read_state' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-86'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='context' type-id='type-id-15' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_read_states' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-87'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-88' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_ready' size-in-bits='1536' is-struct='yes' visibility='default' id='type-id-89'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='number' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='soft_state' type-id='type-id-90' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='hard_state' type-id='type-id-91' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='snapshot' type-id='type-id-66' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='entries' type-id='type-id-65' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='committed' type-id='type-id-65' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='messages' type-id='type-id-92' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='896'>
        <var-decl name='messages_after_sync' type-id='type-id-92' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='read_states' type-id='type-id-93' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1280'>
        <var-decl name='must_sync' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1312'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1344'>
        <var-decl name='messages_after_apply' type-id='type-id-92' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_record' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-94'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='key' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='value' type-id='type-id-15' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_recovered' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-95'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='group' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='folder' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='last' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_recoveries' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-96'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='items' type-id='type-id-97' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='count' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='stride' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_restored' size-in-bits='192' is-struct='yes' visibility='default' id='type-id-98'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='group' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_simulation_options' size-in-bits='384' is-struct='yes' visibility='default' id='type-id-99'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='user_data' type-id='type-id-21' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='make_machine' type-id='type-id-100' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='digest' type-id='type-id-101' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='seed' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='members' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='352'>
        <var-decl name='ignore_results' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_slice' size-in-bits='128' is-struct='yes' visibility='default' id='type-id-102'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='data' type-id='type-id-20' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='len' type-id='type-id-12' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_snapshot' size-in-bits='384' is-struct='yes' visibility='default' id='type-id-103'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='term' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='conf_state' type-id='type-id-36' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='data' type-id='type-id-15' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_soft_state' size-in-bits='128' is-struct='yes' visibility='default' id='type-id-104'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='leader' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='role' type-id='type-id-77' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='96'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_state_machine' size-in-bits='1216' is-struct='yes' visibility='default' id='type-id-105'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='user_data' type-id='type-id-21' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='apply' type-id='type-id-106' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='read' type-id='type-id-107' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='save' type-id='type-id-101' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='restore' type-id='type-id-108' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='finalizer' type-id='type-id-47' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='apply_many' type-id='type-id-109' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='freeze' type-id='type-id-110' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='576'>
        <var-decl name='save_frozen' type-id='type-id-101' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='640'>
        <var-decl name='free_frozen' type-id='type-id-47' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='704'>
        <var-decl name='persist' type-id='type-id-111' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='768'>
        <var-decl name='persisted' type-id='type-id-101' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='832'>
        <var-decl name='next_deadline' type-id='type-id-112' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='896'>
        <var-decl name='on_deadline' type-id='type-id-113' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='960'>
        <var-decl name='on_version' type-id='type-id-114' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1024'>
        <var-decl name='state_digest' type-id='type-id-101' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1088'>
        <var-decl name='machine_version' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1120'>
        <var-decl name='reserved' type-id='type-id-14' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='1152'>
        <var-decl name='freeze_digest' type-id='type-id-110' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_storage_callbacks' size-in-bits='576' is-struct='yes' visibility='default' id='type-id-115'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='user_data' type-id='type-id-21' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='initial_state' type-id='type-id-116' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='192'>
        <var-decl name='entries' type-id='type-id-117' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='term' type-id='type-id-118' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='320'>
        <var-decl name='first_index' type-id='type-id-119' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='384'>
        <var-decl name='last_index' type-id='type-id-119' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='448'>
        <var-decl name='snapshot' type-id='type-id-120' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='512'>
        <var-decl name='finalizer' type-id='type-id-47' visibility='default'/>
      </data-member>
    </class-decl>
    <class-decl name='raftcore_verification' size-in-bits='384' is-struct='yes' visibility='default' id='type-id-121'>
      <data-member access='public' layout-offset-in-bits='0'>
        <var-decl name='struct_size' type-id='type-id-12' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='64'>
        <var-decl name='index' type-id='type-id-9' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='128'>
        <var-decl name='differing' type-id='type-id-16' visibility='default'/>
      </data-member>
      <data-member access='public' layout-offset-in-bits='256'>
        <var-decl name='silent' type-id='type-id-16' visibility='default'/>
      </data-member>
    </class-decl>
    <typedef-decl name='__int32_t' type-id='type-id-6' id='type-id-122'/>
    <typedef-decl name='__int64_t' type-id='type-id-7' id='type-id-123'/>
    <typedef-decl name='__uint32_t' type-id='type-id-124' id='type-id-125'/>
    <typedef-decl name='__uint64_t' type-id='type-id-3' id='type-id-126'/>
    <typedef-decl name='__uint8_t' type-id='type-id-127' id='type-id-128'/>
    <typedef-decl name='int32_t' type-id='type-id-122' id='type-id-17'/>
    <typedef-decl name='int64_t' type-id='type-id-123' id='type-id-59'/>
    <typedef-decl name='raftcore_address' type-id='type-id-8' id='type-id-129'/>
    <typedef-decl name='raftcore_answer' type-id='type-id-11' id='type-id-130'/>
    <typedef-decl name='raftcore_answer_fn' type-id='type-id-131' id='type-id-132'/>
    <typedef-decl name='raftcore_applied' type-id='type-id-18' id='type-id-133'/>
    <typedef-decl name='raftcore_apply_fn' type-id='type-id-134' id='type-id-106'/>
    <typedef-decl name='raftcore_apply_many_fn' type-id='type-id-135' id='type-id-109'/>
    <typedef-decl name='raftcore_buffer' type-id='type-id-19' id='type-id-136'/>
    <typedef-decl name='raftcore_client_fn' type-id='type-id-137' id='type-id-138'/>
    <typedef-decl name='raftcore_command' type-id='type-id-22' id='type-id-139'/>
    <typedef-decl name='raftcore_commands' type-id='type-id-23' id='type-id-140'/>
    <typedef-decl name='raftcore_conf_change' type-id='type-id-25' id='type-id-141'/>
    <typedef-decl name='raftcore_conf_change_form' type-id='type-id-17' id='type-id-26'/>
    <typedef-decl name='raftcore_conf_change_kind' type-id='type-id-17' id='type-id-30'/>
    <typedef-decl name='raftcore_conf_change_step' type-id='type-id-29' id='type-id-142'/>
    <typedef-decl name='raftcore_conf_state' type-id='type-id-31' id='type-id-143'/>
    <typedef-decl name='raftcore_config' type-id='type-id-32' id='type-id-144'/>
    <typedef-decl name='raftcore_details' type-id='type-id-34' id='type-id-145'/>
    <typedef-decl name='raftcore_entries' type-id='type-id-38' id='type-id-65'/>
    <typedef-decl name='raftcore_entries_fn' type-id='type-id-146' id='type-id-117'/>
    <typedef-decl name='raftcore_entry' type-id='type-id-40' id='type-id-147'/>
    <typedef-decl name='raftcore_entry_kind' type-id='type-id-17' id='type-id-41'/>
    <typedef-decl name='raftcore_error' type-id='type-id-42' id='type-id-148'/>
    <typedef-decl name='raftcore_event' type-id='type-id-43' id='type-id-149'/>
    <typedef-decl name='raftcore_event_fn' type-id='type-id-150' id='type-id-54'/>
    <typedef-decl name='raftcore_event_kind' type-id='type-id-17' id='type-id-44'/>
    <typedef-decl name='raftcore_finalizer_fn' type-id='type-id-151' id='type-id-47'/>
    <typedef-decl name='raftcore_first_start' type-id='type-id-17' id='type-id-55'/>
    <typedef-decl name='raftcore_folder' type-id='type-id-152' id='type-id-153'/>
    <typedef-decl name='raftcore_folder_options' type-id='type-id-45' id='type-id-154'/>
    <typedef-decl name='raftcore_folder_state' type-id='type-id-48' id='type-id-155'/>
    <typedef-decl name='raftcore_freeze_fn' type-id='type-id-156' id='type-id-110'/>
    <typedef-decl name='raftcore_group' type-id='type-id-157' id='type-id-158'/>
    <typedef-decl name='raftcore_group_state' type-id='type-id-49' id='type-id-159'/>
    <typedef-decl name='raftcore_hard_state' type-id='type-id-51' id='type-id-160'/>
    <typedef-decl name='raftcore_health' type-id='type-id-17' id='type-id-60'/>
    <typedef-decl name='raftcore_host' type-id='type-id-161' id='type-id-162'/>
    <typedef-decl name='raftcore_host_options' type-id='type-id-52' id='type-id-163'/>
    <typedef-decl name='raftcore_ids' type-id='type-id-56' id='type-id-16'/>
    <typedef-decl name='raftcore_index_fn' type-id='type-id-164' id='type-id-119'/>
    <typedef-decl name='raftcore_initial_state_fn' type-id='type-id-165' id='type-id-116'/>
    <typedef-decl name='raftcore_input' type-id='type-id-166' id='type-id-167'/>
    <typedef-decl name='raftcore_log_fn' type-id='type-id-168' id='type-id-46'/>
    <typedef-decl name='raftcore_log_level' type-id='type-id-17' id='type-id-169'/>
    <typedef-decl name='raftcore_make_machine_fn' type-id='type-id-170' id='type-id-100'/>
    <typedef-decl name='raftcore_member' type-id='type-id-58' id='type-id-171'/>
    <typedef-decl name='raftcore_member_fn' type-id='type-id-172' id='type-id-173'/>
    <typedef-decl name='raftcore_members' type-id='type-id-61' id='type-id-50'/>
    <typedef-decl name='raftcore_message' type-id='type-id-63' id='type-id-174'/>
    <typedef-decl name='raftcore_message_kind' type-id='type-id-17' id='type-id-64'/>
    <typedef-decl name='raftcore_messages' type-id='type-id-67' id='type-id-92'/>
    <typedef-decl name='raftcore_metric_values' type-id='type-id-69' id='type-id-175'/>
    <typedef-decl name='raftcore_metrics' type-id='type-id-70' id='type-id-176'/>
    <typedef-decl name='raftcore_new_group' type-id='type-id-72' id='type-id-177'/>
    <typedef-decl name='raftcore_new_groups' type-id='type-id-74' id='type-id-178'/>
    <typedef-decl name='raftcore_next_deadline_fn' type-id='type-id-179' id='type-id-112'/>
    <typedef-decl name='raftcore_node' type-id='type-id-180' id='type-id-181'/>
    <typedef-decl name='raftcore_node_state' type-id='type-id-76' id='type-id-182'/>
    <typedef-decl name='raftcore_number_fn' type-id='type-id-172' id='type-id-183'/>
    <typedef-decl name='raftcore_on_deadline_fn' type-id='type-id-184' id='type-id-113'/>
    <typedef-decl name='raftcore_on_version_fn' type-id='type-id-185' id='type-id-114'/>
    <typedef-decl name='raftcore_outcome' type-id='type-id-17' id='type-id-84'/>
    <typedef-decl name='raftcore_output' type-id='type-id-186' id='type-id-187'/>
    <typedef-decl name='raftcore_peer' type-id='type-id-78' id='type-id-188'/>
    <typedef-decl name='raftcore_persist_fn' type-id='type-id-189' id='type-id-111'/>
    <typedef-decl name='raftcore_progress' type-id='type-id-79' id='type-id-190'/>
    <typedef-decl name='raftcore_progress_state' type-id='type-id-17' id='type-id-80'/>
    <typedef-decl name='raftcore_progresses' type-id='type-id-81' id='type-id-37'/>
    <typedef-decl name='raftcore_proposed' type-id='type-id-83' id='type-id-191'/>
    <typedef-decl name='raftcore_read_fn' type-id='type-id-192' id='type-id-107'/>
    <typedef-decl name='raftcore_read_only' type-id='type-id-17' id='type-id-33'/>
    <typedef-decl name='raftcore_read_state' type-id='type-id-86' id='type-id-193'/>
    <typedef-decl name='raftcore_read_states' type-id='type-id-87' id='type-id-93'/>
    <typedef-decl name='raftcore_reader_fn' type-id='type-id-194' id='type-id-195'/>
    <typedef-decl name='raftcore_ready' type-id='type-id-89' id='type-id-196'/>
    <typedef-decl name='raftcore_record' type-id='type-id-94' id='type-id-197'/>
    <typedef-decl name='raftcore_recovered' type-id='type-id-95' id='type-id-198'/>
    <typedef-decl name='raftcore_recoveries' type-id='type-id-96' id='type-id-199'/>
    <typedef-decl name='raftcore_replace_reason' type-id='type-id-17' id='type-id-85'/>
    <typedef-decl name='raftcore_restore_fn' type-id='type-id-200' id='type-id-108'/>
    <typedef-decl name='raftcore_restored' type-id='type-id-98' id='type-id-201'/>
    <typedef-decl name='raftcore_role' type-id='type-id-17' id='type-id-77'/>
    <typedef-decl name='raftcore_save_fn' type-id='type-id-202' id='type-id-101'/>
    <typedef-decl name='raftcore_session' type-id='type-id-203' id='type-id-204'/>
    <typedef-decl name='raftcore_session_fn' type-id='type-id-205' id='type-id-206'/>
    <typedef-decl name='raftcore_simulation' type-id='type-id-207' id='type-id-208'/>
    <typedef-decl name='raftcore_simulation_options' type-id='type-id-99' id='type-id-209'/>
    <typedef-decl name='raftcore_sink_fn' type-id='type-id-189' id='type-id-210'/>
    <typedef-decl name='raftcore_slice' type-id='type-id-102' id='type-id-15'/>
    <typedef-decl name='raftcore_snapshot' type-id='type-id-103' id='type-id-211'/>
    <typedef-decl name='raftcore_snapshot_fn' type-id='type-id-212' id='type-id-120'/>
    <typedef-decl name='raftcore_snapshot_reader' type-id='type-id-213' id='type-id-214'/>
    <typedef-decl name='raftcore_snapshot_status' type-id='type-id-17' id='type-id-215'/>
    <typedef-decl name='raftcore_snapshot_writer' type-id='type-id-216' id='type-id-217'/>
    <typedef-decl name='raftcore_soft_state' type-id='type-id-104' id='type-id-218'/>
    <typedef-decl name='raftcore_source_fn' type-id='type-id-219' id='type-id-220'/>
    <typedef-decl name='raftcore_state_machine' type-id='type-id-105' id='type-id-221'/>
    <typedef-decl name='raftcore_status' type-id='type-id-17' id='type-id-13'/>
    <typedef-decl name='raftcore_storage' type-id='type-id-222' id='type-id-223'/>
    <typedef-decl name='raftcore_storage_callbacks' type-id='type-id-115' id='type-id-224'/>
    <typedef-decl name='raftcore_term_fn' type-id='type-id-225' id='type-id-118'/>
    <typedef-decl name='raftcore_transition' type-id='type-id-17' id='type-id-27'/>
    <typedef-decl name='raftcore_verification' type-id='type-id-121' id='type-id-226'/>
    <typedef-decl name='raftcore_verification_fn' type-id='type-id-227' id='type-id-228'/>
    <typedef-decl name='size_t' type-id='type-id-3' id='type-id-12'/>
    <typedef-decl name='uint32_t' type-id='type-id-125' id='type-id-14'/>
    <typedef-decl name='uint64_t' type-id='type-id-126' id='type-id-9'/>
    <typedef-decl name='uint8_t' type-id='type-id-128' id='type-id-229'/>
    <array-type-def dimensions='1' type-id='type-id-9' size-in-bits='2048' id='type-id-71'>
      <subrange length='32' type-id='type-id-3' id='type-id-230'/>
    </array-type-def>
    <type-decl name='unsigned char' size-in-bits='8' id='type-id-127'/>
    <type-decl name='unsigned int' size-in-bits='32' id='type-id-124'/>
    <type-decl name='unsigned long int' size-in-bits='64' id='type-id-3'/>
    <qualified-type-def type-id='type-id-1' const='yes' id='type-id-231'/>
    <pointer-type-def type-id='type-id-231' size-in-bits='64' id='type-id-10'/>
    <qualified-type-def type-id='type-id-10' const='yes' id='type-id-232'/>
    <pointer-type-def type-id='type-id-232' size-in-bits='64' id='type-id-233'/>
    <qualified-type-def type-id='type-id-17' const='yes' id='type-id-234'/>
    <pointer-type-def type-id='type-id-234' size-in-bits='64' id='type-id-235'/>
    <pointer-type-def type-id='type-id-235' size-in-bits='64' id='type-id-236'/>
    <qualified-type-def type-id='type-id-129' const='yes' id='type-id-237'/>
    <pointer-type-def type-id='type-id-237' size-in-bits='64' id='type-id-53'/>
    <qualified-type-def type-id='type-id-130' const='yes' id='type-id-238'/>
    <pointer-type-def type-id='type-id-238' size-in-bits='64' id='type-id-239'/>
    <qualified-type-def type-id='type-id-139' const='yes' id='type-id-240'/>
    <pointer-type-def type-id='type-id-240' size-in-bits='64' id='type-id-24'/>
    <qualified-type-def type-id='type-id-140' const='yes' id='type-id-241'/>
    <pointer-type-def type-id='type-id-241' size-in-bits='64' id='type-id-242'/>
    <qualified-type-def type-id='type-id-141' const='yes' id='type-id-243'/>
    <pointer-type-def type-id='type-id-243' size-in-bits='64' id='type-id-244'/>
    <qualified-type-def type-id='type-id-142' const='yes' id='type-id-245'/>
    <pointer-type-def type-id='type-id-245' size-in-bits='64' id='type-id-28'/>
    <qualified-type-def type-id='type-id-143' const='yes' id='type-id-246'/>
    <pointer-type-def type-id='type-id-246' size-in-bits='64' id='type-id-36'/>
    <qualified-type-def type-id='type-id-144' const='yes' id='type-id-247'/>
    <pointer-type-def type-id='type-id-247' size-in-bits='64' id='type-id-248'/>
    <qualified-type-def type-id='type-id-65' const='yes' id='type-id-249'/>
    <pointer-type-def type-id='type-id-249' size-in-bits='64' id='type-id-250'/>
    <qualified-type-def type-id='type-id-147' const='yes' id='type-id-251'/>
    <pointer-type-def type-id='type-id-251' size-in-bits='64' id='type-id-39'/>
    <qualified-type-def type-id='type-id-149' const='yes' id='type-id-252'/>
    <pointer-type-def type-id='type-id-252' size-in-bits='64' id='type-id-253'/>
    <qualified-type-def type-id='type-id-153' const='yes' id='type-id-254'/>
    <pointer-type-def type-id='type-id-254' size-in-bits='64' id='type-id-255'/>
    <qualified-type-def type-id='type-id-154' const='yes' id='type-id-256'/>
    <pointer-type-def type-id='type-id-256' size-in-bits='64' id='type-id-257'/>
    <qualified-type-def type-id='type-id-158' const='yes' id='type-id-258'/>
    <pointer-type-def type-id='type-id-258' size-in-bits='64' id='type-id-259'/>
    <qualified-type-def type-id='type-id-160' const='yes' id='type-id-260'/>
    <pointer-type-def type-id='type-id-260' size-in-bits='64' id='type-id-91'/>
    <qualified-type-def type-id='type-id-162' const='yes' id='type-id-261'/>
    <pointer-type-def type-id='type-id-261' size-in-bits='64' id='type-id-262'/>
    <qualified-type-def type-id='type-id-163' const='yes' id='type-id-263'/>
    <pointer-type-def type-id='type-id-263' size-in-bits='64' id='type-id-264'/>
    <qualified-type-def type-id='type-id-171' const='yes' id='type-id-265'/>
    <pointer-type-def type-id='type-id-265' size-in-bits='64' id='type-id-62'/>
    <qualified-type-def type-id='type-id-174' const='yes' id='type-id-266'/>
    <pointer-type-def type-id='type-id-266' size-in-bits='64' id='type-id-68'/>
    <qualified-type-def type-id='type-id-92' const='yes' id='type-id-267'/>
    <pointer-type-def type-id='type-id-267' size-in-bits='64' id='type-id-268'/>
    <qualified-type-def type-id='type-id-177' const='yes' id='type-id-269'/>
    <pointer-type-def type-id='type-id-269' size-in-bits='64' id='type-id-75'/>
    <qualified-type-def type-id='type-id-178' const='yes' id='type-id-270'/>
    <pointer-type-def type-id='type-id-270' size-in-bits='64' id='type-id-271'/>
    <qualified-type-def type-id='type-id-181' const='yes' id='type-id-272'/>
    <pointer-type-def type-id='type-id-272' size-in-bits='64' id='type-id-273'/>
    <qualified-type-def type-id='type-id-182' const='yes' id='type-id-274'/>
    <pointer-type-def type-id='type-id-274' size-in-bits='64' id='type-id-35'/>
    <qualified-type-def type-id='type-id-188' const='yes' id='type-id-275'/>
    <pointer-type-def type-id='type-id-275' size-in-bits='64' id='type-id-276'/>
    <qualified-type-def type-id='type-id-190' const='yes' id='type-id-277'/>
    <pointer-type-def type-id='type-id-277' size-in-bits='64' id='type-id-82'/>
    <qualified-type-def type-id='type-id-193' const='yes' id='type-id-278'/>
    <pointer-type-def type-id='type-id-278' size-in-bits='64' id='type-id-88'/>
    <qualified-type-def type-id='type-id-196' const='yes' id='type-id-279'/>
    <pointer-type-def type-id='type-id-279' size-in-bits='64' id='type-id-280'/>
    <pointer-type-def type-id='type-id-280' size-in-bits='64' id='type-id-281'/>
    <qualified-type-def type-id='type-id-197' const='yes' id='type-id-282'/>
    <pointer-type-def type-id='type-id-282' size-in-bits='64' id='type-id-283'/>
    <qualified-type-def type-id='type-id-198' const='yes' id='type-id-284'/>
    <pointer-type-def type-id='type-id-284' size-in-bits='64' id='type-id-97'/>
    <qualified-type-def type-id='type-id-209' const='yes' id='type-id-285'/>
    <pointer-type-def type-id='type-id-285' size-in-bits='64' id='type-id-286'/>
    <qualified-type-def type-id='type-id-15' const='yes' id='type-id-287'/>
    <pointer-type-def type-id='type-id-287' size-in-bits='64' id='type-id-288'/>
    <qualified-type-def type-id='type-id-211' const='yes' id='type-id-289'/>
    <pointer-type-def type-id='type-id-289' size-in-bits='64' id='type-id-66'/>
    <qualified-type-def type-id='type-id-218' const='yes' id='type-id-290'/>
    <pointer-type-def type-id='type-id-290' size-in-bits='64' id='type-id-90'/>
    <qualified-type-def type-id='type-id-221' const='yes' id='type-id-291'/>
    <pointer-type-def type-id='type-id-291' size-in-bits='64' id='type-id-73'/>
    <pointer-type-def type-id='type-id-292' size-in-bits='64' id='type-id-170'/>
    <qualified-type-def type-id='type-id-223' const='yes' id='type-id-293'/>
    <pointer-type-def type-id='type-id-293' size-in-bits='64' id='type-id-294'/>
    <qualified-type-def type-id='type-id-224' const='yes' id='type-id-295'/>
    <pointer-type-def type-id='type-id-295' size-in-bits='64' id='type-id-296'/>
    <qualified-type-def type-id='type-id-226' const='yes' id='type-id-297'/>
    <pointer-type-def type-id='type-id-297' size-in-bits='64' id='type-id-298'/>
    <qualified-type-def type-id='type-id-9' const='yes' id='type-id-299'/>
    <pointer-type-def type-id='type-id-299' size-in-bits='64' id='type-id-57'/>
    <qualified-type-def type-id='type-id-229' const='yes' id='type-id-300'/>
    <pointer-type-def type-id='type-id-300' size-in-bits='64' id='type-id-20'/>
    <pointer-type-def type-id='type-id-17' size-in-bits='64' id='type-id-301'/>
    <pointer-type-def type-id='type-id-133' size-in-bits='64' id='type-id-302'/>
    <pointer-type-def type-id='type-id-136' size-in-bits='64' id='type-id-303'/>
    <pointer-type-def type-id='type-id-141' size-in-bits='64' id='type-id-304'/>
    <pointer-type-def type-id='type-id-304' size-in-bits='64' id='type-id-305'/>
    <pointer-type-def type-id='type-id-143' size-in-bits='64' id='type-id-306'/>
    <pointer-type-def type-id='type-id-306' size-in-bits='64' id='type-id-307'/>
    <pointer-type-def type-id='type-id-144' size-in-bits='64' id='type-id-308'/>
    <pointer-type-def type-id='type-id-145' size-in-bits='64' id='type-id-309'/>
    <pointer-type-def type-id='type-id-309' size-in-bits='64' id='type-id-310'/>
    <pointer-type-def type-id='type-id-65' size-in-bits='64' id='type-id-311'/>
    <pointer-type-def type-id='type-id-311' size-in-bits='64' id='type-id-312'/>
    <pointer-type-def type-id='type-id-41' size-in-bits='64' id='type-id-313'/>
    <pointer-type-def type-id='type-id-148' size-in-bits='64' id='type-id-314'/>
    <pointer-type-def type-id='type-id-153' size-in-bits='64' id='type-id-315'/>
    <pointer-type-def type-id='type-id-315' size-in-bits='64' id='type-id-316'/>
    <pointer-type-def type-id='type-id-155' size-in-bits='64' id='type-id-317'/>
    <pointer-type-def type-id='type-id-158' size-in-bits='64' id='type-id-318'/>
    <pointer-type-def type-id='type-id-318' size-in-bits='64' id='type-id-319'/>
    <pointer-type-def type-id='type-id-159' size-in-bits='64' id='type-id-320'/>
    <pointer-type-def type-id='type-id-320' size-in-bits='64' id='type-id-321'/>
    <pointer-type-def type-id='type-id-160' size-in-bits='64' id='type-id-322'/>
    <pointer-type-def type-id='type-id-162' size-in-bits='64' id='type-id-323'/>
    <pointer-type-def type-id='type-id-323' size-in-bits='64' id='type-id-324'/>
    <pointer-type-def type-id='type-id-16' size-in-bits='64' id='type-id-325'/>
    <pointer-type-def type-id='type-id-325' size-in-bits='64' id='type-id-326'/>
    <pointer-type-def type-id='type-id-167' size-in-bits='64' id='type-id-327'/>
    <pointer-type-def type-id='type-id-174' size-in-bits='64' id='type-id-328'/>
    <pointer-type-def type-id='type-id-328' size-in-bits='64' id='type-id-329'/>
    <pointer-type-def type-id='type-id-64' size-in-bits='64' id='type-id-330'/>
    <pointer-type-def type-id='type-id-175' size-in-bits='64' id='type-id-331'/>
    <pointer-type-def type-id='type-id-176' size-in-bits='64' id='type-id-332'/>
    <pointer-type-def type-id='type-id-181' size-in-bits='64' id='type-id-333'/>
    <qualified-type-def type-id='type-id-333' const='yes' id='type-id-334'/>
    <pointer-type-def type-id='type-id-334' size-in-bits='64' id='type-id-335'/>
    <pointer-type-def type-id='type-id-333' size-in-bits='64' id='type-id-336'/>
    <pointer-type-def type-id='type-id-182' size-in-bits='64' id='type-id-337'/>
    <pointer-type-def type-id='type-id-187' size-in-bits='64' id='type-id-338'/>
    <pointer-type-def type-id='type-id-191' size-in-bits='64' id='type-id-339'/>
    <pointer-type-def type-id='type-id-199' size-in-bits='64' id='type-id-340'/>
    <pointer-type-def type-id='type-id-340' size-in-bits='64' id='type-id-341'/>
    <pointer-type-def type-id='type-id-201' size-in-bits='64' id='type-id-342'/>
    <pointer-type-def type-id='type-id-204' size-in-bits='64' id='type-id-343'/>
    <pointer-type-def type-id='type-id-343' size-in-bits='64' id='type-id-344'/>
    <pointer-type-def type-id='type-id-208' size-in-bits='64' id='type-id-345'/>
    <pointer-type-def type-id='type-id-345' size-in-bits='64' id='type-id-346'/>
    <pointer-type-def type-id='type-id-211' size-in-bits='64' id='type-id-347'/>
    <pointer-type-def type-id='type-id-347' size-in-bits='64' id='type-id-348'/>
    <pointer-type-def type-id='type-id-214' size-in-bits='64' id='type-id-349'/>
    <pointer-type-def type-id='type-id-349' size-in-bits='64' id='type-id-350'/>
    <pointer-type-def type-id='type-id-217' size-in-bits='64' id='type-id-351'/>
    <pointer-type-def type-id='type-id-351' size-in-bits='64' id='type-id-352'/>
    <pointer-type-def type-id='type-id-13' size-in-bits='64' id='type-id-353'/>
    <pointer-type-def type-id='type-id-223' size-in-bits='64' id='type-id-354'/>
    <pointer-type-def type-id='type-id-354' size-in-bits='64' id='type-id-355'/>
    <pointer-type-def type-id='type-id-226' size-in-bits='64' id='type-id-356'/>
    <pointer-type-def type-id='type-id-356' size-in-bits='64' id='type-id-357'/>
    <pointer-type-def type-id='type-id-12' size-in-bits='64' id='type-id-358'/>
    <pointer-type-def type-id='type-id-359' size-in-bits='64' id='type-id-184'/>
    <pointer-type-def type-id='type-id-360' size-in-bits='64' id='type-id-134'/>
    <pointer-type-def type-id='type-id-361' size-in-bits='64' id='type-id-165'/>
    <pointer-type-def type-id='type-id-362' size-in-bits='64' id='type-id-200'/>
    <pointer-type-def type-id='type-id-363' size-in-bits='64' id='type-id-202'/>
    <pointer-type-def type-id='type-id-364' size-in-bits='64' id='type-id-212'/>
    <pointer-type-def type-id='type-id-365' size-in-bits='64' id='type-id-189'/>
    <pointer-type-def type-id='type-id-366' size-in-bits='64' id='type-id-185'/>
    <pointer-type-def type-id='type-id-367' size-in-bits='64' id='type-id-146'/>
    <pointer-type-def type-id='type-id-368' size-in-bits='64' id='type-id-225'/>
    <pointer-type-def type-id='type-id-369' size-in-bits='64' id='type-id-164'/>
    <pointer-type-def type-id='type-id-370' size-in-bits='64' id='type-id-219'/>
    <pointer-type-def type-id='type-id-371' size-in-bits='64' id='type-id-179'/>
    <pointer-type-def type-id='type-id-14' size-in-bits='64' id='type-id-372'/>
    <pointer-type-def type-id='type-id-9' size-in-bits='64' id='type-id-373'/>
    <pointer-type-def type-id='type-id-374' size-in-bits='64' id='type-id-151'/>
    <pointer-type-def type-id='type-id-375' size-in-bits='64' id='type-id-131'/>
    <pointer-type-def type-id='type-id-376' size-in-bits='64' id='type-id-227'/>
    <pointer-type-def type-id='type-id-377' size-in-bits='64' id='type-id-205'/>
    <pointer-type-def type-id='type-id-378' size-in-bits='64' id='type-id-172'/>
    <pointer-type-def type-id='type-id-379' size-in-bits='64' id='type-id-135'/>
    <pointer-type-def type-id='type-id-380' size-in-bits='64' id='type-id-150'/>
    <pointer-type-def type-id='type-id-381' size-in-bits='64' id='type-id-137'/>
    <pointer-type-def type-id='type-id-382' size-in-bits='64' id='type-id-194'/>
    <pointer-type-def type-id='type-id-383' size-in-bits='64' id='type-id-168'/>
    <pointer-type-def type-id='type-id-384' size-in-bits='64' id='type-id-192'/>
    <pointer-type-def type-id='type-id-385' size-in-bits='64' id='type-id-21'/>
    <pointer-type-def type-id='type-id-386' size-in-bits='64' id='type-id-156'/>
    <class-decl name='raftcore_folder' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-152'/>
    <class-decl name='raftcore_group' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-157'/>
    <class-decl name='raftcore_host' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-161'/>
    <class-decl name='raftcore_input' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-166'/>
    <class-decl name='raftcore_node' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-180'/>
    <class-decl name='raftcore_output' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-186'/>
    <class-decl name='raftcore_session' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-203'/>
    <class-decl name='raftcore_simulation' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-207'/>
    <class-decl name='raftcore_snapshot_reader' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-213'/>
    <class-decl name='raftcore_snapshot_writer' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-216'/>
    <class-decl name='raftcore_storage' is-struct='yes' visibility='default' is-declaration-only='yes' id='type-id-222'/>
    <type-decl name='void' id='type-id-385'/>
    <function-decl name='raftcore_version' mangled-name='raftcore_version' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_version'>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_version_number' mangled-name='raftcore_version_number' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_version_number'>
      <return type-id='type-id-14'/>
    </function-decl>
    <function-decl name='raftcore_status_text' mangled-name='raftcore_status_text' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_status_text'>
      <parameter type-id='type-id-13'/>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_last_error' mangled-name='raftcore_last_error' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_last_error'>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_error_set_message' mangled-name='raftcore_error_set_message' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_error_set_message'>
      <parameter type-id='type-id-314'/>
      <parameter type-id='type-id-10'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_buffer_free' mangled-name='raftcore_buffer_free' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_buffer_free'>
      <parameter type-id='type-id-303'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_entry_encode' mangled-name='raftcore_entry_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_entry_encode'>
      <parameter type-id='type-id-39'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_entries_decode' mangled-name='raftcore_entries_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_entries_decode'>
      <parameter type-id='type-id-288'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-312'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_hard_state_encode' mangled-name='raftcore_hard_state_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_hard_state_encode'>
      <parameter type-id='type-id-91'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_hard_state_decode' mangled-name='raftcore_hard_state_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_hard_state_decode'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-322'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_entries_destroy' mangled-name='raftcore_entries_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_entries_destroy'>
      <parameter type-id='type-id-311'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_conf_change_decode' mangled-name='raftcore_conf_change_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_change_decode'>
      <parameter type-id='type-id-41'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-305'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_change_encode' mangled-name='raftcore_conf_change_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_change_encode'>
      <parameter type-id='type-id-244'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-313'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_change_destroy' mangled-name='raftcore_conf_change_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_change_destroy'>
      <parameter type-id='type-id-304'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_conf_state_encode' mangled-name='raftcore_conf_state_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_state_encode'>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_state_decode' mangled-name='raftcore_conf_state_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_state_decode'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-307'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_state_destroy' mangled-name='raftcore_conf_state_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_state_destroy'>
      <parameter type-id='type-id-306'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_encode' mangled-name='raftcore_snapshot_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_encode'>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_decode' mangled-name='raftcore_snapshot_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_decode'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-348'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_destroy' mangled-name='raftcore_snapshot_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_destroy'>
      <parameter type-id='type-id-347'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_message_kind_of' mangled-name='raftcore_message_kind_of' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_kind_of'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-330'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_message_decode' mangled-name='raftcore_message_decode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_decode'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-329'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_message_encode' mangled-name='raftcore_message_encode' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_encode'>
      <parameter type-id='type-id-68'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_message_destroy' mangled-name='raftcore_message_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_destroy'>
      <parameter type-id='type-id-328'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_message_describe' mangled-name='raftcore_message_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_describe'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_config_init' mangled-name='raftcore_config_init' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_config_init'>
      <parameter type-id='type-id-308'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_create_memory' mangled-name='raftcore_storage_create_memory' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_create_memory'>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-355'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_destroy' mangled-name='raftcore_storage_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_destroy'>
      <parameter type-id='type-id-354'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_storage_set_shared' mangled-name='raftcore_storage_set_shared' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_set_shared'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_append' mangled-name='raftcore_storage_append' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_append'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-250'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_set_conf_state' mangled-name='raftcore_storage_set_conf_state' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_set_conf_state'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_set_hard_state' mangled-name='raftcore_storage_set_hard_state' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_set_hard_state'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-91'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_apply_snapshot' mangled-name='raftcore_storage_apply_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_apply_snapshot'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_create_snapshot' mangled-name='raftcore_storage_create_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_create_snapshot'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-348'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_compact' mangled-name='raftcore_storage_compact' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_compact'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_first_index' mangled-name='raftcore_storage_first_index' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_first_index'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_last_index' mangled-name='raftcore_storage_last_index' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_last_index'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_term' mangled-name='raftcore_storage_term' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_term'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_entries' mangled-name='raftcore_storage_entries' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_entries'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-312'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_initial_state' mangled-name='raftcore_storage_initial_state' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_initial_state'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-322'/>
      <parameter type-id='type-id-307'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_snapshot' mangled-name='raftcore_storage_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_snapshot'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-348'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_create_callbacks' mangled-name='raftcore_storage_create_callbacks' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_create_callbacks'>
      <parameter type-id='type-id-296'/>
      <parameter type-id='type-id-355'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_open' mangled-name='raftcore_storage_open' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_open'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-257'/>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-355'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_open' mangled-name='raftcore_folder_open' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_open'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-257'/>
      <parameter type-id='type-id-316'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_destroy' mangled-name='raftcore_folder_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_destroy'>
      <parameter type-id='type-id-315'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_storage_folder' mangled-name='raftcore_storage_folder' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_folder'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-316'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_create_group' mangled-name='raftcore_folder_create_group' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_create_group'>
      <parameter type-id='type-id-315'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-355'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_open_group' mangled-name='raftcore_folder_open_group' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_open_group'>
      <parameter type-id='type-id-315'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-355'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_delete_group' mangled-name='raftcore_folder_delete_group' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_delete_group'>
      <parameter type-id='type-id-315'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_groups' mangled-name='raftcore_folder_groups' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_groups'>
      <parameter type-id='type-id-255'/>
      <parameter type-id='type-id-326'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_ids_destroy' mangled-name='raftcore_ids_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_ids_destroy'>
      <parameter type-id='type-id-325'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_folder_sync' mangled-name='raftcore_folder_sync' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_sync'>
      <parameter type-id='type-id-315'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_folder_status' mangled-name='raftcore_folder_status' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_folder_status'>
      <parameter type-id='type-id-255'/>
      <parameter type-id='type-id-317'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_write_records' mangled-name='raftcore_storage_write_records' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_write_records'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-283'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_record' mangled-name='raftcore_storage_record' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_record'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_write_membership' mangled-name='raftcore_storage_write_membership' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_write_membership'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_is_reference' mangled-name='raftcore_snapshot_is_reference' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_is_reference'>
      <parameter type-id='type-id-66'/>
      <return type-id='type-id-17'/>
    </function-decl>
    <function-decl name='raftcore_storage_write_snapshot' mangled-name='raftcore_storage_write_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_write_snapshot'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-352'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_writer_write' mangled-name='raftcore_snapshot_writer_write' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_writer_write'>
      <parameter type-id='type-id-351'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_writer_finish' mangled-name='raftcore_snapshot_writer_finish' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_writer_finish'>
      <parameter type-id='type-id-351'/>
      <parameter type-id='type-id-348'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_writer_destroy' mangled-name='raftcore_snapshot_writer_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_writer_destroy'>
      <parameter type-id='type-id-351'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_storage_store_snapshot' mangled-name='raftcore_storage_store_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_store_snapshot'>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_storage_open_snapshot' mangled-name='raftcore_storage_open_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_storage_open_snapshot'>
      <parameter type-id='type-id-294'/>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-350'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_reader_read' mangled-name='raftcore_snapshot_reader_read' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_reader_read'>
      <parameter type-id='type-id-349'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-358'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_reader_seek' mangled-name='raftcore_snapshot_reader_seek' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_reader_seek'>
      <parameter type-id='type-id-349'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_reader_destroy' mangled-name='raftcore_snapshot_reader_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_reader_destroy'>
      <parameter type-id='type-id-349'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_node_create' mangled-name='raftcore_node_create' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_create'>
      <parameter type-id='type-id-248'/>
      <parameter type-id='type-id-354'/>
      <parameter type-id='type-id-336'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_destroy' mangled-name='raftcore_node_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_destroy'>
      <parameter type-id='type-id-333'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_node_bootstrap' mangled-name='raftcore_node_bootstrap' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_bootstrap'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-276'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_recover_lost_quorum' mangled-name='raftcore_node_recover_lost_quorum' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_recover_lost_quorum'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_tick' mangled-name='raftcore_node_tick' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_tick'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_tick_quiesced' mangled-name='raftcore_node_tick_quiesced' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_tick_quiesced'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_campaign' mangled-name='raftcore_node_campaign' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_campaign'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_transfer_leader' mangled-name='raftcore_node_transfer_leader' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_transfer_leader'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_forget_leader' mangled-name='raftcore_node_forget_leader' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_forget_leader'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_report_unreachable' mangled-name='raftcore_node_report_unreachable' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_report_unreachable'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_report_snapshot' mangled-name='raftcore_node_report_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_report_snapshot'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-215'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_retry_appends' mangled-name='raftcore_node_retry_appends' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_retry_appends'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose' mangled-name='raftcore_node_propose' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose_many' mangled-name='raftcore_node_propose_many' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose_many'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-288'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose_packed' mangled-name='raftcore_node_propose_packed' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose_packed'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-57'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose_conf_change' mangled-name='raftcore_node_propose_conf_change' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose_conf_change'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-244'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose_conf_change_entry' mangled-name='raftcore_node_propose_conf_change_entry' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose_conf_change_entry'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-41'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_apply_conf_change_entry' mangled-name='raftcore_node_apply_conf_change_entry' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_apply_conf_change_entry'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-39'/>
      <parameter type-id='type-id-307'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_apply_conf_change' mangled-name='raftcore_node_apply_conf_change' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_apply_conf_change'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-244'/>
      <parameter type-id='type-id-307'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_read_index' mangled-name='raftcore_node_read_index' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_read_index'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_has_ready' mangled-name='raftcore_node_has_ready' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_has_ready'>
      <parameter type-id='type-id-273'/>
      <return type-id='type-id-17'/>
    </function-decl>
    <function-decl name='raftcore_node_ready' mangled-name='raftcore_node_ready' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_ready'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-281'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_advance' mangled-name='raftcore_node_advance' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_advance'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_next' mangled-name='raftcore_node_next' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_next'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-281'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_next_among' mangled-name='raftcore_node_next_among' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_next_among'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-335'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-281'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_describe_ready' mangled-name='raftcore_node_describe_ready' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_describe_ready'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_persist' mangled-name='raftcore_node_persist' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_persist'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_persist_parts' mangled-name='raftcore_node_persist_parts' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_persist_parts'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_write' mangled-name='raftcore_node_write' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_write'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-283'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step' mangled-name='raftcore_node_step' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_many' mangled-name='raftcore_node_step_many' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_many'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-288'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-353'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_packed' mangled-name='raftcore_node_step_packed' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_packed'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-57'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-353'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_messages' mangled-name='raftcore_node_step_messages' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_messages'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-268'/>
      <parameter type-id='type-id-353'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_message' mangled-name='raftcore_node_step_message' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_message'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-68'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_from' mangled-name='raftcore_node_step_from' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_from'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-68'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_deliver' mangled-name='raftcore_node_deliver' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_deliver'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-268'/>
      <parameter type-id='type-id-335'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_propose_kept' mangled-name='raftcore_node_propose_kept' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_propose_kept'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-57'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-339'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_step_kept' mangled-name='raftcore_node_step_kept' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_step_kept'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-68'/>
      <parameter type-id='type-id-57'/>
      <parameter type-id='type-id-57'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-301'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_storage_response' mangled-name='raftcore_node_storage_response' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_storage_response'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_release' mangled-name='raftcore_node_release' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_release'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-280'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_poll_ready' mangled-name='raftcore_node_poll_ready' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_poll_ready'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-17'/>
      <parameter type-id='type-id-281'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_wake' mangled-name='raftcore_node_wake' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_wake'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_ready_fd' mangled-name='raftcore_node_ready_fd' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_ready_fd'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-301'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_ready_word' mangled-name='raftcore_node_ready_word' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_ready_word'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-236'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_status' mangled-name='raftcore_node_status' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_status'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-337'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_details' mangled-name='raftcore_node_details' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_details'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-310'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_details_destroy' mangled-name='raftcore_details_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_details_destroy'>
      <parameter type-id='type-id-309'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_node_metrics' mangled-name='raftcore_node_metrics' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_metrics'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-332'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_node_set_log' mangled-name='raftcore_node_set_log' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_set_log'>
      <parameter type-id='type-id-333'/>
      <parameter type-id='type-id-169'/>
      <parameter type-id='type-id-46'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-47'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_role_text' mangled-name='raftcore_role_text' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_role_text'>
      <parameter type-id='type-id-77'/>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_progress_state_text' mangled-name='raftcore_progress_state_text' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_progress_state_text'>
      <parameter type-id='type-id-80'/>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_message_kind_text' mangled-name='raftcore_message_kind_text' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_message_kind_text'>
      <parameter type-id='type-id-64'/>
      <return type-id='type-id-10'/>
    </function-decl>
    <function-decl name='raftcore_node_describe' mangled-name='raftcore_node_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_node_describe'>
      <parameter type-id='type-id-273'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_entries_describe' mangled-name='raftcore_entries_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_entries_describe'>
      <parameter type-id='type-id-250'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_hard_state_describe' mangled-name='raftcore_hard_state_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_hard_state_describe'>
      <parameter type-id='type-id-91'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_state_describe' mangled-name='raftcore_conf_state_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_state_describe'>
      <parameter type-id='type-id-36'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_snapshot_describe' mangled-name='raftcore_snapshot_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_snapshot_describe'>
      <parameter type-id='type-id-66'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_conf_change_describe' mangled-name='raftcore_conf_change_describe' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_conf_change_describe'>
      <parameter type-id='type-id-244'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_output_write' mangled-name='raftcore_output_write' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_output_write'>
      <parameter type-id='type-id-338'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_input_read' mangled-name='raftcore_input_read' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_input_read'>
      <parameter type-id='type-id-327'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-358'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_state_machine_fail' mangled-name='raftcore_state_machine_fail' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_state_machine_fail'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_open' mangled-name='raftcore_host_open' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_open'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-264'/>
      <parameter type-id='type-id-324'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_close' mangled-name='raftcore_host_close' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_close'>
      <parameter type-id='type-id-323'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_destroy' mangled-name='raftcore_host_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_destroy'>
      <parameter type-id='type-id-323'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_host_address' mangled-name='raftcore_host_address' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_address'>
      <parameter type-id='type-id-262'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_metrics' mangled-name='raftcore_host_metrics' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_metrics'>
      <parameter type-id='type-id-262'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_metric_values' mangled-name='raftcore_host_metric_values' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_metric_values'>
      <parameter type-id='type-id-262'/>
      <parameter type-id='type-id-331'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_recover_lost_quorum' mangled-name='raftcore_host_recover_lost_quorum' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_recover_lost_quorum'>
      <parameter type-id='type-id-233'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-341'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_recoveries_destroy' mangled-name='raftcore_recoveries_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_recoveries_destroy'>
      <parameter type-id='type-id-340'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_group_open' mangled-name='raftcore_group_open' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_open'>
      <parameter type-id='type-id-323'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-73'/>
      <parameter type-id='type-id-319'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_destroy' mangled-name='raftcore_group_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_destroy'>
      <parameter type-id='type-id-318'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_group_propose' mangled-name='raftcore_group_propose' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_propose'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_propose_async' mangled-name='raftcore_group_propose_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_propose_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_propose_once' mangled-name='raftcore_group_propose_once' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_propose_once'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_propose_once_async' mangled-name='raftcore_group_propose_once_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_propose_once_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_read' mangled-name='raftcore_group_read' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_read'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_read_async' mangled-name='raftcore_group_read_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_read_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_read_fn' mangled-name='raftcore_group_read_fn' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_read_fn'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-195'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-47'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_read_fn_async' mangled-name='raftcore_group_read_fn_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_read_fn_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-195'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-47'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_local' mangled-name='raftcore_group_local' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_local'>
      <parameter type-id='type-id-259'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-319'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_index' mangled-name='raftcore_group_index' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_index'>
      <parameter type-id='type-id-259'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_barrier' mangled-name='raftcore_group_barrier' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_barrier'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_barrier_async' mangled-name='raftcore_group_barrier_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_barrier_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_for_newer' mangled-name='raftcore_group_wait_for_newer' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_for_newer'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_for_newer_async' mangled-name='raftcore_group_wait_for_newer_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_for_newer_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_open_session' mangled-name='raftcore_group_open_session' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_open_session'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-344'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_open_session_async' mangled-name='raftcore_group_open_session_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_open_session_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-206'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_session_destroy' mangled-name='raftcore_session_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_session_destroy'>
      <parameter type-id='type-id-343'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_session_propose' mangled-name='raftcore_session_propose' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_session_propose'>
      <parameter type-id='type-id-343'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_session_propose_async' mangled-name='raftcore_session_propose_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_session_propose_async'>
      <parameter type-id='type-id-343'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_session_repeat' mangled-name='raftcore_session_repeat' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_session_repeat'>
      <parameter type-id='type-id-343'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_session_repeat_async' mangled-name='raftcore_session_repeat_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_session_repeat_async'>
      <parameter type-id='type-id-343'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_add_member' mangled-name='raftcore_group_add_member' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_add_member'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_add_member_async' mangled-name='raftcore_group_add_member_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_add_member_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-173'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_add_learner' mangled-name='raftcore_group_add_learner' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_add_learner'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_add_learner_async' mangled-name='raftcore_group_add_learner_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_add_learner_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-173'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_remove_member' mangled-name='raftcore_group_remove_member' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_remove_member'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_remove_member_async' mangled-name='raftcore_group_remove_member_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_remove_member_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_until_voter' mangled-name='raftcore_group_wait_until_voter' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_until_voter'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_until_voter_async' mangled-name='raftcore_group_wait_until_voter_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_until_voter_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_replace_member' mangled-name='raftcore_group_replace_member' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_replace_member'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_replace_member_async' mangled-name='raftcore_group_replace_member_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_replace_member_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_transfer_leadership' mangled-name='raftcore_group_transfer_leadership' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_transfer_leadership'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_transfer_leadership_async' mangled-name='raftcore_group_transfer_leadership_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_transfer_leadership_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_watch_leadership' mangled-name='raftcore_group_watch_leadership' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_watch_leadership'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_watch_leadership_async' mangled-name='raftcore_group_watch_leadership_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_watch_leadership_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_hand_over' mangled-name='raftcore_group_hand_over' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_hand_over'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_hand_over_async' mangled-name='raftcore_group_hand_over_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_hand_over_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_snapshot' mangled-name='raftcore_group_snapshot' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_snapshot'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_snapshot_async' mangled-name='raftcore_group_snapshot_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_snapshot_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_until_safe_to_stop' mangled-name='raftcore_group_wait_until_safe_to_stop' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_until_safe_to_stop'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_wait_until_safe_to_stop_async' mangled-name='raftcore_group_wait_until_safe_to_stop_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_wait_until_safe_to_stop_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_backup' mangled-name='raftcore_group_backup' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_backup'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-210'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_backup_async' mangled-name='raftcore_group_backup_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_backup_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-210'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_restore_backup' mangled-name='raftcore_host_restore_backup' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_restore_backup'>
      <parameter type-id='type-id-220'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-53'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-342'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_upgrade' mangled-name='raftcore_group_upgrade' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_upgrade'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-372'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_upgrade_async' mangled-name='raftcore_group_upgrade_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_upgrade_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-183'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_verify' mangled-name='raftcore_group_verify' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_verify'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-357'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_verify_async' mangled-name='raftcore_group_verify_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_verify_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-228'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_verification_destroy' mangled-name='raftcore_verification_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_verification_destroy'>
      <parameter type-id='type-id-356'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_group_failed_command' mangled-name='raftcore_group_failed_command' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_failed_command'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_failed_command_async' mangled-name='raftcore_group_failed_command_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_failed_command_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_skip_command' mangled-name='raftcore_group_skip_command' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_skip_command'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_skip_command_async' mangled-name='raftcore_group_skip_command_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_skip_command_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_inspect_survivor' mangled-name='raftcore_host_inspect_survivor' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_inspect_survivor'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_recover_survivor' mangled-name='raftcore_host_recover_survivor' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_recover_survivor'>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-288'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-341'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_open_many' mangled-name='raftcore_group_open_many' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_open_many'>
      <parameter type-id='type-id-323'/>
      <parameter type-id='type-id-271'/>
      <parameter type-id='type-id-319'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_close' mangled-name='raftcore_group_close' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_close'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_close_async' mangled-name='raftcore_group_close_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_close_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_delete' mangled-name='raftcore_group_delete' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_delete'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_delete_async' mangled-name='raftcore_group_delete_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_delete_async'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_stored_groups' mangled-name='raftcore_host_stored_groups' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_stored_groups'>
      <parameter type-id='type-id-262'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-358'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_delete_group' mangled-name='raftcore_host_delete_group' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_delete_group'>
      <parameter type-id='type-id-323'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_host_delete_group_async' mangled-name='raftcore_host_delete_group_async' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_host_delete_group_async'>
      <parameter type-id='type-id-323'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-14'/>
      <parameter type-id='type-id-132'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_status' mangled-name='raftcore_group_status' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_status'>
      <parameter type-id='type-id-259'/>
      <parameter type-id='type-id-321'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_group_state_destroy' mangled-name='raftcore_group_state_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_state_destroy'>
      <parameter type-id='type-id-320'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_group_status_json' mangled-name='raftcore_group_status_json' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_group_status_json'>
      <parameter type-id='type-id-259'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_create' mangled-name='raftcore_simulation_create' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_create'>
      <parameter type-id='type-id-286'/>
      <parameter type-id='type-id-346'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_destroy' mangled-name='raftcore_simulation_destroy' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_destroy'>
      <parameter type-id='type-id-345'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_simulation_run' mangled-name='raftcore_simulation_run' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_run'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-138'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_step' mangled-name='raftcore_simulation_step' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_step'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_check' mangled-name='raftcore_simulation_check' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_check'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_report' mangled-name='raftcore_simulation_report' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_report'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-303'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_group' mangled-name='raftcore_simulation_group' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_group'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-319'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_leader' mangled-name='raftcore_simulation_leader' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_leader'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_advance' mangled-name='raftcore_simulation_advance' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_advance'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_cut' mangled-name='raftcore_simulation_cut' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_cut'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_heal' mangled-name='raftcore_simulation_heal' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_heal'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_crash' mangled-name='raftcore_simulation_crash' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_crash'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_simulation_restart' mangled-name='raftcore_simulation_restart' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_simulation_restart'>
      <parameter type-id='type-id-345'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-decl>
    <function-decl name='raftcore_binding_take_call' mangled-name='raftcore_binding_take_call' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_binding_take_call'>
      <return type-id='type-id-9'/>
    </function-decl>
    <function-decl name='raftcore_binding_cancel' mangled-name='raftcore_binding_cancel' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_binding_cancel'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-decl name='raftcore_binding_report_failed_task' mangled-name='raftcore_binding_report_failed_task' visibility='default' binding='global' size-in-bits='64' elf-symbol-id='raftcore_binding_report_failed_task'>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <return type-id='type-id-385'/>
    </function-decl>
    <function-type size-in-bits='64' id='type-id-292'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-9'/>
      <return type-id='type-id-73'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-365'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-15'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-359'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-24'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-360'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-24'/>
      <parameter type-id='type-id-338'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-361'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-322'/>
      <parameter type-id='type-id-306'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-362'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-327'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-363'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-338'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-364'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-347'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-369'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-366'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-14'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-368'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-373'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-367'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-9'/>
      <parameter type-id='type-id-311'/>
      <parameter type-id='type-id-314'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-370'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-12'/>
      <parameter type-id='type-id-358'/>
      <return type-id='type-id-13'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-371'>
      <parameter type-id='type-id-21'/>
      <return type-id='type-id-9'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-374'>
      <parameter type-id='type-id-21'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-384'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-15'/>
      <parameter type-id='type-id-338'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-375'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-239'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-376'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-239'/>
      <parameter type-id='type-id-298'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-377'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-239'/>
      <parameter type-id='type-id-343'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-378'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-239'/>
      <parameter type-id='type-id-9'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-379'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-242'/>
      <parameter type-id='type-id-302'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-380'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-253'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-383'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-169'/>
      <parameter type-id='type-id-10'/>
      <parameter type-id='type-id-12'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-381'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-318'/>
      <parameter type-id='type-id-9'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-382'>
      <parameter type-id='type-id-21'/>
      <parameter type-id='type-id-338'/>
      <return type-id='type-id-385'/>
    </function-type>
    <function-type size-in-bits='64' id='type-id-386'>
      <parameter type-id='type-id-21'/>
      <return type-id='type-id-21'/>
    </function-type>
  </abi-instr>
</abi-corpus>
