mainstay_test(NAME unit_settings SOURCES working_settings_test.cc DEPS mainstay::settings LABELS unit)
