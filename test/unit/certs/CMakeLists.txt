mainstay_test(NAME unit_certs SOURCES authority_test.cc certs_verbs_test.cc renewal_test.cc DEPS mainstay::secrets_job mainstay::ctl mainstay::certs mainstay::rpc LABELS unit)
