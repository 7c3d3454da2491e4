// Package bundle is weir cluster init, add-node, renew, install and replace-disk: it makes the files of a secured
// cluster, and puts them on its machines.
//
// The cluster's folder stays with the administrator. Each node gets only its own bundle:
//
//	cluster.json        the Layout
//	ca.key, ca.pem      the certificate authority
//	admin.properties    the administrator's client settings, with the password
//	HOST/               a bundle
//	  server.properties
//	  node.json         whose bundle it is
//	  node.pem, ca.pem  the node's key and certificate, and the authority that it trusts
//	  client.pem, client-ca.pem  the same for the clients' port, if the operator has supplied them
//	  founding.json     only for the first controllers: what they need to start the cluster
//
// All node certificates have one subject, which is a super user, so a new node needs no change on the others. That is
// safe only because the authority signs nothing else. So the operator's certificates never serve between nodes.
package bundle
