mainstay_test(NAME unit_shim SOURCES deadline_test.cc open_files_test.cc tools_test.cc wire_test.cc
              DEPS mainstay_shimd mainstay::shim LABELS unit)
target_compile_definitions(unit_shim PRIVATE MAINSTAY_FRAMES_CORPUS="${PROJECT_SOURCE_DIR}/test/fuzz/corpus/frames")
