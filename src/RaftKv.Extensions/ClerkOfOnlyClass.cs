using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>
/// Offers the Clerk of a class without a key, while the program has no other class and no other Clerk. The order of the
/// registrations does not matter.
/// </summary>
internal sealed class ClerkOfOnlyClass(Type key, ServiceDescriptor[] offers)
{
    public static void Offer(IServiceCollection services, Type key)
    {
        var isOnly = Withdraw(services) == 0 && !services.Any(
            one => !one.IsKeyedService && (one.ServiceType == typeof(Clerk) || one.ServiceType == typeof(IClerk)));
        ServiceDescriptor[] offers = isOnly
            ? [ServiceDescriptor.Singleton(ClerkOf), ServiceDescriptor.Singleton<IClerk>(ClerkOf)]
            : [];
        Array.ForEach(offers, services.Add);
        services.AddSingleton(new ClerkOfOnlyClass(key, offers));

        Clerk ClerkOf(IServiceProvider provider) => provider.GetRequiredKeyedService<Clerk>(key);
    }

    /// <summary>Makes room for another Clerk.</summary>
    /// <returns>The number of classes.</returns>
    public static int Withdraw(IServiceCollection services)
    {
        ClerkOfOnlyClass[] classes =
            [.. services.Where(one => !one.IsKeyedService).Select(one => one.ImplementationInstance)
                .OfType<ClerkOfOnlyClass>()];
        foreach (var offer in classes.SelectMany(one => one.Offers))
            services.Remove(offer);
        return classes.Length;
    }

    /// <summary>The program's Clerk. An <see cref="IClerk"/> of its own comes before that of a class.</summary>
    public static IClerk Resolve(IServiceProvider provider) =>
        provider.GetService<Clerk>() is { } clerk
        && !provider.GetServices<ClerkOfOnlyClass>().Any(one => one.Owns(clerk, provider))
            ? clerk
            : provider.GetRequiredService<IClerk>();

    private ServiceDescriptor[] Offers => offers;

    private bool Owns(Clerk clerk, IServiceProvider provider) =>
        offers.Length > 0 && provider.GetRequiredKeyedService<Clerk>(key) == clerk;
}
