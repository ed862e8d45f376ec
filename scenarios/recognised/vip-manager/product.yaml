name: vip-manager
role: floating-address
programs: [vip-manager]
