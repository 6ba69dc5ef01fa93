using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Connects ASP.NET Core's Data Protection with a RaftKv store.</summary>
public static class RaftKvDataProtection
{
    /// <summary>
    /// Keeps the key ring in the store of the program's <see cref="Clerk"/>. Whoever can read those keys can forge a
    /// login, unless you also encrypt them, as <c>ProtectKeysWithCertificate</c> does.
    /// </summary>
    /// <param name="builder">The Data Protection of a program with a Clerk, or with a server of the store.</param>
    /// <param name="prefix">The beginning of the keys in the store. No other key may have it.</param>
    public static IDataProtectionBuilder PersistKeysToRaftKv(
        this IDataProtectionBuilder builder, string prefix = "data-protection/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, services) =>
            options.XmlRepository = new KeyRingRepository(() => ClerkOfOnlyClass.Resolve(services), prefix));
        return builder;
    }
}
