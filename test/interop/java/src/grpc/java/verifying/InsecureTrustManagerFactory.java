// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package org.apache.rocketmq.shaded.io.grpc.netty.shaded.io.netty.handler.ssl.util;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * Replaces the class with which the gRPC client accepts every certificate. The client has no option for that. With this
 * class, it trusts only the CAs in the file of the property interop.ca, and checks names.
 */
public final class InsecureTrustManagerFactory {
  public static final TrustManagerFactory INSTANCE = trusting(System.getProperty("interop.ca"));

  private InsecureTrustManagerFactory() {}

  private static TrustManagerFactory trusting(String file) {
    try (InputStream in = new FileInputStream(file)) {
      KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
      authorities.load(null, null);
      for (Certificate ca : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
        authorities.setCertificateEntry("ca" + authorities.size(), ca);
      }
      TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(authorities);
      return factory;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException(e);
    }
  }
}
