# The charts: rendered by every Helm that is here, and installed into a real API server (no nodes: objects only). Without Helm, or
# without an API server, the tests say so and are skipped. Real pods: test/cluster.
if(MAINSTAY_SANITIZE)
  return()
endif()
foreach(name render backups alerts names redis rabbitmq coordinator server versions volumes released packaged)
  mainstay_script_test(NAME helm_${name} COMMAND test_${name}.py -v LABELS helm TIMEOUT 280)
endforeach()
mainstay_script_test(NAME helm_platform COMMAND test_platform.py -v LABELS platform TIMEOUT 280)
mainstay_script_test(NAME helm_network COMMAND test_network.py -v LABELS platform TIMEOUT 280)
mainstay_script_test(NAME helm_growth COMMAND test_growth.py -v LABELS api TIMEOUT 280)
mainstay_script_test(NAME helm_agent_image COMMAND test_agent_image.py -v Rendered LABELS helm TIMEOUT 280)
mainstay_script_test(NAME publish_upgrades COMMAND test_agent_image.py -v Installed LABELS publish TIMEOUT 600)
