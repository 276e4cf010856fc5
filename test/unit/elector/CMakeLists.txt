# The election itself runs on a real API server: test/install/test_worker.py.
mainstay_test(NAME unit_elector SOURCES setup_test.cc DEPS mainstay::elector LABELS unit threads)
