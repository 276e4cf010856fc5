mainstay_library(NAME backup
  SOURCES cache_restorer.cc catalog.cc catalog_json.cc data_copier.cc data_files.cc decrypting_store.cc drill_log.cc dump_pipe.cc dumps.cc file_list.cc former_files.cc idle_watch.cc increment.cc unarchived_wal.cc layout.cc listing.cc manifest_writer.cc marked_object.cc next_backup.cc part_writer.cc restore.cc restore_plan.cc retention.cc summary.cc tar_header.cc tar_reader.cc verify.cc wal_archiver.cc wal_archiver_resume.cc wal_histories.cc wal_index.cc wal_padding.cc zstd.cc copy_settings.cc restorable_backups.cc restore_timeline.cc patient_store.cc stopped_primary.cc stored_backups.cc stored_wal.cc summary_judge.cc newest_dump.cc linked_files.cc stray_files.cc
  DEPS mainstay::age mainstay::store mainstay::engine_postgres_text mainstay::base PRIVATE_DEPS mainstay_dep_page_checksum mainstay_dep_zstd)
if(NOT MAINSTAY_RPC)
  return()
endif()
add_subdirectory(postgres)
