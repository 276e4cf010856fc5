# Backups in the running agent: WAL archiving, schedules, requested jobs and their worker processes.
mainstay_library(NAME agent_backup UNITY 20
  SOURCES archive_health.cc archive_view.cc backup_expiry.cc backup_jobs.cc backup_parts.cc backup_reading.cc backup_schedule.cc backup_source.cc dump_health.cc dump_schedule.cc restore_source.cc scheduled_job.cc standby_backup.cc stream_archive.cc stream_survey.cc stream_upload.cc tablespace_watch.cc wal_archive.cc worker_job.cc worker_process.cc
          second_storage.cc server_logins.cc source_announcer.cc source_archive.cc source_copy.cc
  DEPS mainstay::driver mainstay::agent_config mainstay::backup_postgres_server mainstay::backup_redis_server mainstay::store mainstay::rpc)
add_subdirectory(verbs)
