using RaftKv.Classes;

namespace Samples;

public sealed record Paid(decimal Left);

public sealed record NoFunds(decimal Missing);

public union Payment(Paid, NoFunds);

[ClassVersion(1)]
[IdempotencyKeys(seconds: 24 * 3600)]
public sealed class Wallet
{
    private decimal _left = 100;

    public Payment Pay(decimal amount)
    {
        if (amount <= 0)
            throw new CommandRefusedException("the amount must be positive");
        if (amount > _left)
            return new NoFunds(amount - _left);
        _left -= amount;
        return new Paid(_left);
    }
}
