mainstay_library(NAME store
  SOURCES api_client.cc aws_login.cc azure_api.cc azure_login.cc azure_store.cc directory_store.cc gcs_api.cc google_key.cc google_login.cc
    object_store.cc open_login.cc open_store.cc remote_store.cc route.cc s3_api.cc s3_sign.cc storage_api.cc storage_xml.cc
    token_service.cc url_settings.cc
  DEPS mainstay::net mainstay::base PRIVATE_DEPS mainstay_dep_openssl)
